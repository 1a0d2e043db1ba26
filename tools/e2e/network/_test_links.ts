// Probes the harness's degraded links from a peer and from the client, and prints what it saw.
import { spawn } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import process from "node:process";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import {
  type Host,
  isIsolated,
  type LinkConditions,
  localHost,
  NamespaceNetwork,
  rerunIsolated,
} from "@dnd/harness";

/** Each host has its own namespace, so no port is taken. */
const ECHO_PORT = 7;
const HEADER_BYTES = 28;
/** The pings of both probes must fit into the receive buffer of the target. */
const PING_COUNT = 40;
const SILENCE_MS = 1000;

export interface Pings {
  /** The fraction that was answered. */
  answered: number;
  fastestMs: number;
  slowestMs: number;
}

type Probed<T> = Record<"peer" | "client", T>;

export interface Observations {
  /** Whether each connection works, from the oldest to the newest. */
  connections: Probed<boolean[]>;
  delay: Probed<Pings>;
  clientDelay: Probed<Pings>;
  bandwidth: Probed<Pings>;
  delayAndBandwidth: Probed<Pings>;
  loss: Probed<Pings>;
  atLimit: Probed<Pings>;
  aboveLimit: Probed<Pings>;
  totalLoss: Probed<Pings>;
  restored: Probed<Pings>;
}

async function ping(address: string, packetBytes: number): Promise<Pings> {
  const timesMs: number[] = [];
  const socket = createSocket("udp4", () => timesMs.push(performance.now() - start));
  const start = performance.now();

  for (let index = 0; index < PING_COUNT; index++) {
    socket.send(Buffer.alloc(packetBytes - HEADER_BYTES), ECHO_PORT, address);
  }
  let answers;
  do {
    answers = timesMs.length;
    await setTimeout(SILENCE_MS);
  } while (answers < timesMs.length && timesMs.length < PING_COUNT);
  socket.close();

  return {
    answered: timesMs.length / PING_COUNT,
    fastestMs: Math.min(...timesMs),
    slowestMs: Math.max(...timesMs),
  };
}

/** A reset is not silence: it rejects. */
function echoes(socket: Socket): Promise<boolean> {
  socket.write("ping");
  return Promise.race([once(socket, "data").then(() => true), setTimeout(SILENCE_MS, false)]);
}

/** Echoes UDP and TCP, and probes the target for each line of input: `tcp`, or a packet size. */
async function serve(target: string): Promise<void> {
  const udp = createSocket("udp4", (data, { port, address }) => udp.send(data, port, address));
  await once(udp.bind(ECHO_PORT), "listening");
  // The connections are reset when the probes exit.
  const tcp = createServer((socket) => socket.on("error", () => socket.destroy()).pipe(socket));
  await once(tcp.listen(ECHO_PORT), "listening");

  const connections: Socket[] = [];
  for await (const line of createInterface(process.stdin)) {
    if (line === "tcp") {
      connections.push(connect(ECHO_PORT, target));
      console.log(JSON.stringify(await Promise.all(connections.map(echoes))));
    } else {
      console.log(JSON.stringify(await ping(target, Number(line))));
    }
  }
  process.exit();
}

function startProbe(host: Host, target: Host): <T>(request: string | number) => Promise<T> {
  const child = spawn(...host.command(process.execPath, [import.meta.filename, target.address]), {
    stdio: ["pipe", "pipe", "inherit"],
  });
  const lines = createInterface(child.stdout);

  return async <T>(request: string | number) => {
    child.stdin.write(`${request}\n`);
    const [line] = (await once(lines, "line")) as [string];
    return JSON.parse(line) as T;
  };
}

async function observe(network: NamespaceNetwork): Promise<Observations> {
  const host = await network.addHost();
  await startProbe(host, host)("tcp");
  const fromPeer = startProbe(await network.addHost(), host);
  const fromClient = startProbe(localHost(network.address), host);

  async function probe<T>(request: string | number) {
    const [peer, client] = await Promise.all([fromPeer<T>(request), fromClient<T>(request)]);
    return { peer, client };
  }

  async function pingWith(conditions: LinkConditions, packetBytes = 320) {
    await network.degrade(host, conditions);
    return probe<Pings>(packetBytes);
  }

  await probe("tcp");
  await network.dropConnections(host);
  await probe("tcp");
  await network.dropConnections(host, "client");

  return {
    connections: await probe<boolean[]>("tcp"),
    delay: await pingWith({ delayMs: 500 }),
    clientDelay: await pingWith({ delayMs: 500, traffic: "client" }),
    bandwidth: await pingWith({ bitsPerSecond: 80_000 }),
    delayAndBandwidth: await pingWith({ delayMs: 500, bitsPerSecond: 80_000 }),
    loss: await pingWith({ lossRate: 0.3 }),
    atLimit: await pingWith({ maxPacketBytes: 1450 }, 1450),
    aboveLimit: await pingWith({ maxPacketBytes: 1450 }, 1451),
    totalLoss: await pingWith({ lossRate: 1, traffic: "all" }),
    restored: await network.restore(host).then(() => probe<Pings>(1500)),
  };
}

const [target] = process.argv.slice(2);
if (target !== undefined) {
  await serve(target);
} else if (isIsolated()) {
  const network = await NamespaceNetwork.create();
  console.log(JSON.stringify(await observe(network).finally(() => network.close())));
  process.exit();
} else {
  process.exitCode = await rerunIsolated();
}
