// Runs the container of a pod as a local process, in place of a kubelet. A volume is a directory, a
// pod's address is a loopback address, and cluster DNS is a hosts file in a mount namespace.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, rm, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import process from "node:process";
import { text } from "node:stream/consumers";
import { DND_BIN, randomLoopbackAddress } from "@dnd/harness";
import { temporaryPath } from "../support/fixtures.ts";
import type { ControlPlane } from "./control_plane.ts";

interface Variable {
  name: string;
  value?: string;
  valueFrom?: { fieldRef?: { fieldPath: string }; secretKeyRef?: { name: string; key: string } };
}

interface Container {
  command?: string[];
  args?: string[];
  workingDir?: string;
  env: Variable[];
  volumeMounts: { name: string; mountPath: string }[];
  livenessProbe?: { httpGet: { path: string } };
  readinessProbe?: { httpGet: { path: string } };
}

interface Volume {
  name: string;
  secret?: { secretName: string };
  persistentVolumeClaim?: { claimName: string };
}

export interface Pod {
  metadata: { name: string; labels: Record<string, string> };
  spec: { containers: [Container]; volumes: Volume[] };
}

export interface RunningPod {
  /** Resolves when the process has exited. The output includes standard error. */
  exited: Promise<{ exitCode: number | null; output: string }>;
  kill(): void;
}

export class PodRunner {
  readonly #controlPlane: ControlPlane;
  readonly #directory = temporaryPath();
  readonly #addresses = new Map<string, string>();
  readonly #children: ChildProcess[] = [];

  constructor(controlPlane: ControlPlane) {
    this.#controlPlane = controlPlane;
  }

  /** Prepares the `dnd` command, and DNS records for a StatefulSet and its two Services. */
  async prepare(name: string, podNames: readonly string[]): Promise<void> {
    const records = podNames.map((pod) => {
      return `${this.addressOf(pod)} ${pod}.${name}-nodes ${name}-nodes ${name}\n`;
    });

    await mkdir(join(this.#directory, "bin"), { recursive: true });
    await symlink(DND_BIN, join(this.#directory, "bin/dnd"));
    await writeFile(join(this.#directory, "hosts"), records.join(""));
  }

  addressOf(podName: string): string {
    const address = this.#addresses.get(podName) ?? randomLoopbackAddress();
    this.#addresses.set(podName, address);
    return address;
  }

  /** Returns the directory that stands in for a volume claim. */
  volumePath(claimName: string): string {
    return join(this.#directory, "volumes", claimName);
  }

  /** Starts a pod's container. With a command, acts like `kubectl exec` instead. */
  async start(pod: Pod, command?: readonly string[]): Promise<RunningPod> {
    const [container] = pod.spec.containers;
    const toLocalPath = await this.#mountVolumes(pod);

    const env: NodeJS.ProcessEnv = { PATH: `${this.#directory}/bin:${process.env["PATH"]}` };
    for (const variable of container.env) {
      env[variable.name] = toLocalPath(await this.#resolve(variable, pod));
    }
    // The pods share one network stack, so each binds its own address instead of all of them. On
    // loopback, a node accepts only the host names that it has been given.
    const { name } = pod.metadata;
    const statefulSet = name.replace(/-\d+$/, "");
    env["DND_ADDRESS"] = this.addressOf(name);
    env["DND_ALLOW_HOST"] = `${statefulSet},${name}.${statefulSet}-nodes`;
    env["DND_URL"] ??= `http://${this.addressOf(name)}:6080`;

    const argv = command ?? [...(container.command ?? ["dnd"]), ...(container.args ?? [])];
    const script = 'mount --bind "$0" /etc/hosts && exec "$@" 2>&1';
    const child = spawn(
      "unshare",
      ["--mount", "sh", "-c", script, join(this.#directory, "hosts"), ...argv],
      { env, cwd: toLocalPath(container.workingDir ?? "/"), stdio: ["ignore", "pipe", "inherit"] },
    );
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

  /** Creates the volumes, and returns a function that translates the paths within them. */
  async #mountVolumes({ metadata, spec }: Pod): Promise<(path: string) => string> {
    const directoryByMountPath = new Map<string, string>();

    for (const { name, mountPath } of spec.containers[0].volumeMounts) {
      const volume = spec.volumes.find((candidate) => candidate.name === name);
      const claimName = volume?.persistentVolumeClaim?.claimName;
      const directory = this.volumePath(claimName ?? `${name}-${metadata.name}`);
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

  async #resolve({ value, valueFrom }: Variable, { metadata }: Pod): Promise<string> {
    if (valueFrom?.secretKeyRef !== undefined) {
      const { name, key } = valueFrom.secretKeyRef;
      return (await this.readSecret(name))[key] ?? "";
    }

    const fields = new Map([
      ["metadata.name", metadata.name],
      ["status.podIP", this.addressOf(metadata.name)],
    ]);
    for (const [label, labelValue] of Object.entries(metadata.labels)) {
      fields.set(`metadata.labels['${label}']`, labelValue);
    }
    return value ?? fields.get(valueFrom?.fieldRef?.fieldPath ?? "") ?? "";
  }
}
