// Measures one phase after another. The load never pauses, so the next phase begins at once, and a
// phase is reported when the last of its commands has a reply.
import { appendFileSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import process from "node:process";
import { setImmediate } from "node:timers/promises";
import { cpuTimeMs, type NodeProcess } from "@dnd/harness";
import type { Deployment } from "./deployment.ts";
import { readLevels } from "./levels.ts";
import type { Outcome } from "./load.ts";
import type { Options } from "./options.ts";
import {
  formatRow,
  type PhaseNotes,
  type PhaseReport,
  type Report,
  summarize,
  type Summary,
} from "./report.ts";
import { formatSample } from "./samples.ts";
import { UsageMeter } from "./usage.ts";

const SAMPLE_INTERVAL_MS = 200;
const LEVELS_INTERVAL_MS = 10_000;
const MAX_FAILURES_PER_SAMPLE = 100;

export interface PhaseControl {
  /** Aborted when the phase is over, for whatever reason. */
  signal: AbortSignal;
  /** Records a milestone. */
  mark: (name: string) => void;
  /** Records what only the phase itself can measure. */
  note: (notes: PhaseNotes) => void;
}

interface PhaseOptions {
  hasTimeLimit?: boolean;
  /** The members that the phase leaves stopped on purpose. */
  stopped?: readonly NodeProcess[];
}

/** The commands of a phase, by the second in which they were due. */
type Seconds = Map<number, Promise<Outcome>[]>;

export class Recorder {
  readonly #report: Report;
  readonly #deployment: Deployment;
  readonly #meter = new UsageMeter();
  #seconds: Seconds = new Map();
  #published = Promise.resolve();
  #phase = "start";
  /** The replies since the last sample. */
  readonly #recent: Outcome[] = [];

  constructor(deployment: Deployment, options: Options) {
    this.#deployment = deployment;
    this.#report = { options, phases: [], seconds: [], levels: [] };
    mkdirSync(dirname(options.report), { recursive: true });
    writeFileSync(`${options.report}.samples`, "");
    setInterval(() => this.#sample(), SAMPLE_INTERVAL_MS).unref();
    setInterval(() => void this.#recordLevels(), LEVELS_INTERVAL_MS).unref();
  }

  readonly record = (dueAt: number, outcome: Promise<Outcome>): void => {
    const second = Math.floor(dueAt / 1000);
    const outcomes = this.#seconds.get(second) ?? [];
    outcomes.push(outcome);
    void outcome.then((reply) => this.#recent.push(reply));
    this.#seconds.set(second, outcomes);
  };

  /** Runs a phase, and returns whether it has ended in time and without failing. */
  async measure(
    name: string,
    work: (control: PhaseControl) => Promise<void>,
    { hasTimeLimit = true, stopped = [] }: PhaseOptions = {},
  ): Promise<boolean> {
    this.#phase = name;
    const startSecond = performance.now() / 1000;
    const elapsedSeconds = () => performance.now() / 1000 - startSecond;
    const cpuMsBefore = cpuTimeMs(process.pid);
    const marks: PhaseReport["marks"] = {};
    const mark = (milestone: string) => {
      this.#sample();
      marks[milestone] = elapsedSeconds();
    };
    const notes: PhaseNotes = {};
    const note = (added: PhaseNotes) => void Object.assign(notes, added);

    const controller = new AbortController();
    let timer: NodeJS.Timeout | undefined;
    let result = await new Promise<PhaseReport["result"]>((resolve) => {
      if (hasTimeLimit) {
        timer = setTimeout(() => resolve("did not end"), 1000 * this.#report.options.limitSeconds);
      }
      work({ signal: controller.signal, mark, note }).then(
        () => resolve("ended"),
        (error: Error) => resolve(`failed: ${error.message}`),
      );
    });
    clearTimeout(timer);
    controller.abort();

    const crashed = this.#deployment.members.find(
      (node) => !node.isRunning && !stopped.includes(node),
    );
    if (crashed !== undefined && result === "ended") {
      result = `failed: ${crashed.name} has exited`;
    }

    this.#sample();
    const phase = {
      name,
      result,
      startSecond,
      durationSeconds: elapsedSeconds(),
      marks: { ...marks },
      ...notes,
      nodes: this.#meter.take(),
      generatorCpuMs: cpuTimeMs(process.pid) - cpuMsBefore,
    };
    const seconds = this.#seconds;
    this.#seconds = new Map();
    this.#published = Promise.all([this.#published, this.#recordLevels()]).then(() =>
      this.#publish(phase, seconds),
    );
    return result === "ended";
  }

  /** Waits until every phase has been reported. */
  async finish(): Promise<Report> {
    await this.#published;
    return this.#report;
  }

  #sample(): void {
    this.#meter.sample(this.#deployment.running);
  }

  async #recordLevels(): Promise<void> {
    const outcomes = this.#recent.splice(0);
    const time = new Date().toISOString();
    const moment = { time, second: performance.now() / 1000, phase: this.#phase };
    const entries = this.#deployment.running.map(
      async (node) => [node.name, await readLevels(node)] as const,
    );
    const nodes = Object.fromEntries(await Promise.all(entries));
    const failures = outcomes
      .filter(({ error }) => error !== undefined)
      .slice(0, MAX_FAILURES_PER_SAMPLE);
    const sample = { ...moment, ...summarize(outcomes), failures, nodes };

    const { levels, options } = this.#report;
    console.log(formatSample(sample, levels.at(-1)));
    levels.push(sample);
    appendFileSync(`${options.report}.samples`, `${JSON.stringify(sample, roundNumbers)}\n`);
  }

  async #publish(
    measured: Omit<PhaseReport, keyof Summary | "byCommand">,
    seconds: Seconds,
  ): Promise<void> {
    const all: Outcome[] = [];
    for (const [second, pending] of seconds) {
      const outcomes = await Promise.all(pending);
      this.#report.seconds.push({ second, phase: measured.name, ...summarize(outcomes) });
      all.push(...outcomes);
      // Summarizing a long phase in one go would delay the commands of the next.
      await setImmediate();
    }

    const phase: PhaseReport = { ...measured, ...summarize(all), byCommand: {} };
    for (const name of new Set(all.map(({ command }) => command))) {
      await setImmediate();
      phase.byCommand[name] = summarize(all.filter(({ command }) => command === name));
    }
    this.#report.phases.push(phase);

    console.log(formatRow(phase));
    writeFileSync(this.#report.options.report, JSON.stringify(this.#report, roundNumbers));
  }
}

function roundNumbers(_key: string, value: unknown): unknown {
  return typeof value === "number" ? Math.round(value * 100) / 100 : value;
}
