// A Kubernetes control plane: etcd, the API server, the controllers and the scheduler.
// There is no kubelet, so pods are created and scheduled, but never started.
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import process from "node:process";
import { promisify } from "node:util";
import { eventually } from "@dnd/harness";
import { temporaryPath } from "../support/fixtures.ts";

export const CONTROL_PLANE_PROGRAMS: readonly string[] = [
  "etcd",
  "helm",
  "kubectl",
  "kube-apiserver",
  "kube-controller-manager",
  "kube-scheduler",
];

/** Returns the host and port of a URL. */
export function authority(address: string, port: number): string {
  return `[${address}]:${port}`;
}

export class ControlPlane {
  readonly #directory = temporaryPath();
  readonly #kubeconfig = join(this.#directory, "kubeconfig");
  readonly #children: ChildProcess[] = [];

  /** Starts an IPv6-only cluster, on the default ports. */
  async start(address: string): Promise<void> {
    await this.#writeCredentials(address);

    const etcdUrl = `http://${authority(address, 2379)}`;
    this.#spawn("etcd", [
      `--listen-client-urls=${etcdUrl}`,
      `--advertise-client-urls=${etcdUrl}`,
      `--listen-peer-urls=http://${authority(address, 2380)}`,
    ]);
    this.#spawn("kube-apiserver", [
      `--etcd-servers=${etcdUrl}`,
      `--bind-address=${address}`,
      `--advertise-address=${address}`,
      "--endpoint-reconciler-type=none",
      "--cert-dir=certificates",
      "--token-auth-file=tokens.csv",
      "--authorization-mode=RBAC",
      "--service-cluster-ip-range=fd96::/112",
      "--service-account-issuer=https://kubernetes.default.svc",
      "--service-account-key-file=key.pem",
      "--service-account-signing-key-file=key.pem",
      "--feature-gates=PodTopologyLabelsAdmission=true",
      // Without a kubelet, nothing would remove the taint of a new machine.
      "--disable-admission-plugins=TaintNodesByCondition",
    ]);
    await eventually(() => this.run("kubectl get --raw /readyz"));

    const flags = [`--kubeconfig=${this.#kubeconfig}`, "--leader-elect=false", "--secure-port=0"];
    this.#spawn("kube-controller-manager", [...flags, "--controllers=*,-nodelifecycle"]);
    this.#spawn("kube-scheduler", flags);
    await eventually(() => this.run("kubectl get serviceaccount default"));
  }

  async stop(): Promise<void> {
    for (const child of this.#children) {
      if (child.kill("SIGKILL")) {
        await once(child, "exit");
      }
    }
    await rm(this.#directory, { recursive: true, force: true });
  }

  /** Runs a shell command against this control plane, and returns its output. */
  async run(command: string, input = ""): Promise<string> {
    const env = { ...process.env, HOME: this.#directory, KUBECONFIG: this.#kubeconfig };
    const result = promisify(execFile)("bash", ["-o", "pipefail", "-c", command], { env });
    result.child.stdin?.end(input);
    return (await result).stdout;
  }

  async get<T>(resource: string): Promise<T> {
    return JSON.parse(await this.run(`kubectl get ${resource} -o json`)) as T;
  }

  async create(items: readonly object[]): Promise<void> {
    const list = { apiVersion: "v1", kind: "List", items };
    await this.run("kubectl create -f -", JSON.stringify(list));
  }

  #spawn(program: string, args: readonly string[]): void {
    this.#children.push(spawn(program, args, { cwd: this.#directory, stdio: "ignore" }));
  }

  async #writeCredentials(address: string): Promise<void> {
    const token = randomUUID();
    const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
    const cluster = {
      server: `https://${authority(address, 6443)}`,
      "insecure-skip-tls-verify": true,
    };
    const kubeconfig = {
      apiVersion: "v1",
      kind: "Config",
      clusters: [{ name: "test", cluster }],
      users: [{ name: "test", user: { token } }],
      contexts: [{ name: "test", context: { cluster: "test", user: "test" } }],
      "current-context": "test",
    };

    await mkdir(this.#directory, { mode: 0o700 });
    await writeFile(this.#kubeconfig, JSON.stringify(kubeconfig), { mode: 0o600 });
    await writeFile(join(this.#directory, "tokens.csv"), `${token},admin,admin,system:masters\n`);
    await writeFile(
      join(this.#directory, "key.pem"),
      privateKey.export({ type: "pkcs1", format: "pem" }),
    );
  }
}
