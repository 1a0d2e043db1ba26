// Runs the container of a pod as a local process, in place of a kubelet. A volume is a directory, a
// pod has its own network namespace, and cluster DNS is a hosts file in a mount namespace.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, rm, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import process from "node:process";
import { text } from "node:stream/consumers";
import { DND_BIN, type Host, type NamespaceNetwork } from "@dnd/harness";
import { expect } from "chai";
import { temporaryPath } from "../support/fixtures.ts";
import type { ControlPlane } from "./control_plane.ts";

interface Variable {
  name: string;
  value?: string;
  valueFrom?: {
    fieldRef?: { fieldPath: string };
    secretKeyRef?: { name: string; key: string };
    configMapKeyRef?: { name: string; key: string };
  };
}

interface Container {
  command?: string[];
  args?: string[];
  env: Variable[];
  volumeMounts?: { name: string; mountPath: string }[];
  livenessProbe?: { httpGet: { path: string } };
  readinessProbe?: { httpGet: { path: string } };
}

interface Volume {
  name: string;
  secret?: { secretName: string };
  persistentVolumeClaim?: { claimName: string };
}

export interface Pod {
  metadata: {
    name: string;
    uid: string;
    deletionTimestamp?: string;
    labels: Record<string, string>;
  };
  spec: { containers: [Container]; volumes?: Volume[]; subdomain?: string; nodeName: string };
}

export interface RunningPod {
  /** Resolves when the process has exited. The output includes standard error. */
  exited: Promise<{ exitCode: number | null; output: string }>;
  kill(): void;
}

export class PodRunner {
  readonly #controlPlane: ControlPlane;
  readonly #network: NamespaceNetwork;
  readonly #directory = temporaryPath();
  /** The latest pod of each name. One that has been recreated has a new address. */
  readonly #pods = new Map<string, { pod: Pod; host: Host }>();
  readonly #children: ChildProcess[] = [];

  constructor(controlPlane: ControlPlane, network: NamespaceNetwork) {
    this.#controlPlane = controlPlane;
    this.#network = network;
  }

  /** Prepares the `dnd` command. */
  async prepare(): Promise<void> {
    await mkdir(join(this.#directory, "bin"), { recursive: true });
    await symlink(DND_BIN, join(this.#directory, "bin/dnd"));
  }

  /** Returns the address of a pod that has been started. */
  addressOf(podName: string): string {
    return this.#pods.get(podName)?.host.address ?? expect.fail(`${podName} was never started`);
  }

  /** Starts a pod's container. */
  async start(pod: Pod): Promise<RunningPod> {
    const [container] = pod.spec.containers;
    const host = await this.#connect(pod);
    const toLocalPath = await this.#mountVolumes(pod);

    const env: NodeJS.ProcessEnv = { PATH: `${this.#directory}/bin:${process.env["PATH"]}` };
    for (const variable of container.env) {
      // Like the kubelet, expand the references to earlier variables.
      const value = toLocalPath(await this.#resolve(variable, pod));
      env[variable.name] = value.replace(/\$\((\w+)\)/g, (text, name: string) => env[name] ?? text);
    }

    const argv = [...(container.command ?? ["dnd"]), ...(container.args ?? [])];
    const script = 'mount --bind "$0" /etc/hosts && exec "$@" 2>&1';
    const args = ["--mount", "sh", "-c", script, join(this.#directory, "hosts"), ...argv];
    const child = spawn(...host.command("unshare", args), {
      env,
      stdio: ["ignore", "pipe", "inherit"],
    });
    this.#children.push(child);

    const exited = Promise.all([text(child.stdout), once(child, "exit")]);
    return {
      exited: exited.then(([output]) => ({ exitCode: child.exitCode, output })),
      kill: () => child.kill("SIGKILL"),
    };
  }

  async stop(): Promise<void> {
    for (const child of this.#children) {
      if (child.kill("SIGKILL")) {
        await once(child, "exit");
      }
    }
    await rm(this.#directory, { recursive: true, force: true });
  }

  async readSecret(name: string): Promise<Record<string, string>> {
    const { data } = await this.#controlPlane.get<{ data: Record<string, string> }>(
      `secret/${name}`,
    );
    return Object.fromEntries(Object.entries(data).map(([key, value]) => [key, atob(value)]));
  }

  /** Gives a new pod an address, and publishes it under the names of its Services. */
  async #connect(pod: Pod): Promise<Host> {
    const known = this.#pods.get(pod.metadata.name);
    if (known?.pod.metadata.uid === pod.metadata.uid) {
      return known.host;
    }

    const host = await this.#network.addHost();
    this.#pods.set(pod.metadata.name, { pod, host });

    const records = ["127.0.0.1 localhost", "::1 localhost"];
    for (const [name, { pod, host }] of this.#pods) {
      const headless = pod.spec.subdomain;
      if (headless !== undefined) {
        const service = headless.replace(/-nodes$/, "");
        records.push(`${host.address} ${name}.${headless}.default.svc ${headless} ${service}`);
      }
    }
    await writeFile(join(this.#directory, "hosts"), `${records.join("\n")}\n`);
    return host;
  }

  /** Creates the volumes, and returns a function that translates the paths within them. */
  async #mountVolumes({ metadata, spec }: Pod): Promise<(path: string) => string> {
    const directoryByMountPath = new Map<string, string>();

    for (const { name, mountPath } of spec.containers[0].volumeMounts ?? []) {
      const volume = spec.volumes?.find((candidate) => candidate.name === name);
      const claimName = volume?.persistentVolumeClaim?.claimName;
      const directory = join(this.#directory, "volumes", claimName ?? `${name}-${metadata.name}`);
      directoryByMountPath.set(mountPath, directory);

      // A new ext4 volume is not empty.
      await mkdir(join(directory, "lost+found"), { recursive: true });
      const files = volume?.secret ? await this.readSecret(volume.secret.secretName) : {};
      for (const [file, content] of Object.entries(files)) {
        await writeFile(join(directory, file), content, { mode: 0o440 });
      }
    }

    return (path) => path.replace(/^\/\w+/, (root) => directoryByMountPath.get(root) ?? root);
  }

  async #resolve({ value, valueFrom }: Variable, { metadata, spec }: Pod): Promise<string> {
    if (valueFrom?.secretKeyRef !== undefined) {
      const { name, key } = valueFrom.secretKeyRef;
      return (await this.readSecret(name))[key] ?? "";
    }

    if (valueFrom?.configMapKeyRef !== undefined) {
      const { name, key } = valueFrom.configMapKeyRef;
      const { data } = await this.#controlPlane.get<{ data: Record<string, string> }>(
        `configmap/${name}`,
      );
      return data[key] ?? "";
    }

    const fields = new Map([
      ["metadata.name", metadata.name],
      ["spec.nodeName", spec.nodeName],
      ["status.podIP", this.addressOf(metadata.name)],
    ]);
    for (const [label, labelValue] of Object.entries(metadata.labels)) {
      fields.set(`metadata.labels['${label}']`, labelValue);
    }
    return value ?? fields.get(valueFrom?.fieldRef?.fieldPath ?? "") ?? "";
  }
}
