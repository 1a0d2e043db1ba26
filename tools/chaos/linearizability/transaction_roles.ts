// The clients that work on groups of keys. They look for six kinds of violation.
//
// - An operation that falls between the steps of a commit needs overlap, so writers mix
//   transactions with reads, unconditional writes and updates on one hot group.
// - A transaction that stays half done is soon overwritten there, so the hot group changes after a
//   few unknown outcomes, and readers keep revisiting the earlier ones.
// - A read of one new value and then one old value has only the time of a commit, so a prober reads
//   the keys in turn while its transaction runs.
// - A put that a transaction has missed comes after it, and so must a read that follows the put. A
//   second prober therefore keeps writing a key that its transaction reads, and reading the others.
// - A second winner needs coordinators that take their locks in different orders, so a racer claims
//   overlapping keys through every node at the same moment.
// - A transaction that @dnd/client applies twice shows best in a group with a single owner.
import { setTimeout } from "node:timers/promises";
import { type Cluster, sample } from "@dnd/harness";
import type { Application } from "./client_calls.ts";
import type { Call, History } from "./history.ts";
import type { Key, KeyGroup } from "./keys.ts";
import type { Invocation } from "./requests.ts";

const WRITERS = 3;
const APPLICATION_WRITERS = 2;
const READERS = 2;
/** How many clients are busy with the keys while a prober's transaction runs. */
const PROBE_CLIENTS = 2;

const TRANSACTION_PROBABILITY = 0.6;
const RECENT_GROUP_COUNT = 5;
/** A transaction has this many times the round trips of an average request. */
const TRANSACTION_TIMEOUT_FACTOR = 3;
const FAILURE_BACKOFF_MS = 10;

/** One turn of a client, which is repeated until the workload ends. */
export type Role = (client: number) => Promise<void>;

interface Dependencies {
  cluster: Cluster;
  history: History;
  applications: readonly Application[];
  createGroup: (prefix: string) => KeyGroup;
  /** Draws the timeout of a plain request. */
  randomTimeoutMs: () => number;
}

export class TransactionRoles {
  readonly #dependencies: Dependencies;
  /** The last one is the hot group, and the others have been. */
  readonly #groups: KeyGroup[] = [];

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies;
  }

  /** Returns a role for each client. The signal ends a long turn. */
  list(signal: AbortSignal): Role[] {
    const { applications } = this.#dependencies;
    const roles: Role[] = [
      ...Array<Role>(WRITERS).fill((client) => this.#write(this.#hotGroup(), { client })),
      ...Array<Role>(READERS).fill((client) => this.#read(client)),
      (client) => this.#probeWithReads(client),
      (client) => this.#probeWithPuts(client),
      (client) => this.#race(client),
    ];
    if (applications.length > 0) {
      roles.push(
        ...Array<Role>(APPLICATION_WRITERS).fill((client) =>
          this.#write(this.#hotGroup(), { client, application: sample(applications) }),
        ),
        (client) => this.#own(client, signal),
      );
    }
    return roles;
  }

  #hotGroup(): KeyGroup {
    if (this.#groups.at(-1)?.isExhausted ?? true) {
      this.#groups.push(this.#dependencies.createGroup("hot"));
    }
    return this.#groups.at(-1) as KeyGroup;
  }

  /** Sends a transaction, or an operation on one key. */
  async #write(
    group: KeyGroup,
    call: { client: number; application?: Application },
  ): Promise<void> {
    const key = sample(group.keys);
    const isTransaction = Math.random() < TRANSACTION_PROBABILITY;
    const invocations = isTransaction
      ? group.randomTransaction()
      : key.randomTypes(1).map((type) => key.invoke(type));
    await this.#execute(group, invocations, { ...call, isTransaction });
  }

  /** Reads all keys of a group: in a transaction, or in turn. */
  async #read(client: number): Promise<void> {
    const group = sample([this.#hotGroup(), sample(this.#groups.slice(-RECENT_GROUP_COUNT))]);
    if (Math.random() < TRANSACTION_PROBABILITY) {
      await this.#execute(group, group.invokeEach("get"), { client, isTransaction: true });
    } else {
      await this.#readInTurn(group, client);
    }
  }

  async #readInTurn(group: KeyGroup, client: number): Promise<void> {
    for (const read of group.invokeEach("get")) {
      await this.#execute(group, [read], { client });
    }
  }

  async #probeWithReads(client: number): Promise<void> {
    const group = this.#dependencies.createGroup("probe");
    await this.#probe(group, group.invokeEach("put"), client, () =>
      this.#readInTurn(group, client),
    );
  }

  async #probeWithPuts(client: number): Promise<void> {
    const group = this.#dependencies.createGroup("probe");
    const [source, ...targets] = group.keys as [Key, ...Key[]];
    const transaction = [source.invoke("get"), ...targets.map((key) => key.invoke("put"))];

    await this.#probe(group, transaction, client, async () => {
      await this.#execute(group, [source.invoke("put")], { client });
      await this.#execute(group, [sample(targets).invoke("get")], { client });
    });
  }

  /** Runs a transaction, and meanwhile repeats a sequence of other requests. */
  async #probe(
    group: KeyGroup,
    transaction: readonly Invocation[],
    client: number,
    sequence: () => Promise<void>,
  ): Promise<void> {
    let isRunning = true;
    const run = async () => {
      await this.#execute(group, transaction, { client, isTransaction: true });
      isRunning = false;
    };
    const repeat = async () => {
      while (isRunning && !group.isExhausted) {
        await sequence();
      }
    };
    await Promise.all([run(), ...Array.from({ length: PROBE_CLIENTS }, repeat)]);
  }

  /** Lets all nodes compete to create two of the three keys of a new group. */
  async #race(client: number): Promise<void> {
    const { cluster, createGroup } = this.#dependencies;
    const group = createGroup("race");
    await Promise.all(
      cluster.nodes.map((node) =>
        this.#execute(group, group.invokeEach("create", 2), { client, node, isTransaction: true }),
      ),
    );
  }

  /** Works on a new group through one application, with no other writer. */
  async #own(client: number, signal: AbortSignal): Promise<void> {
    const group = this.#dependencies.createGroup("own");
    const application = sample(this.#dependencies.applications);

    while (!group.isExhausted && !signal.aborted) {
      await this.#write(group, { client, application });
    }
  }

  /** Makes one call, by default a plain request to a random node. Backs off after a failure. */
  async #execute(
    group: KeyGroup,
    invocations: readonly Invocation[],
    call: Partial<Call> & Pick<Call, "client">,
  ): Promise<void> {
    const { cluster, history, randomTimeoutMs } = this.#dependencies;
    const node = sample(cluster.nodes);
    const factor = call.isTransaction === true ? TRANSACTION_TIMEOUT_FACTOR : 1;
    const timeoutMs = factor * randomTimeoutMs();

    const operations = await history.execute(invocations, { node, timeoutMs, ...call });
    group.observe(operations);
    if (operations.every(({ error }) => error !== undefined)) {
      await setTimeout(FAILURE_BACKOFF_MS);
    }
  }
}
