import process from "node:process";
import { type Command, Option } from "commander";
import type { CheckResult } from "../doctor/check.ts";
import { ExitCode } from "../exit_code.ts";
import { printJson, printLabelled } from "../output/output.ts";
import { readTextFile } from "../input/text_input.ts";

const DEFAULT_GOSSIP_PORT = 5000;

interface DoctorFlags {
  cluster: string;
  keyFile?: string;
  json?: boolean;
}

/** Registers `dnd doctor`. */
export function register(program: Command): void {
  program
    .command("doctor <host:port>")
    .summary("diagnose connectivity to a node")
    .description("check that a node on this machine could join the node at a gossip address")
    .addOption(new Option("--cluster <name>", "cluster name").env("DND_CLUSTER").default("dnd"))
    .addOption(
      new Option("--key-file <file>", "encryption keys of the cluster").env("DND_KEY_FILE"),
    )
    .option("--json", "print machine-readable JSON")
    .addHelpText("after", "\nExample: dnd doctor 10.0.0.7:5000")
    .action(doctor);
}

async function doctor(address: string, flags: DoctorFlags, command: Command): Promise<void> {
  const results = await runChecks(address, flags).catch((error: Error) =>
    // A failed check is a result, so only an invalid address or key file gets here.
    command.error(error.message, { exitCode: ExitCode.usage }),
  );

  if (results.some(({ isOk }) => !isOk)) {
    process.exitCode = ExitCode.failure;
  }

  if (flags.json) {
    await printJson(results);
    return;
  }
  await printLabelled(
    results.map(({ check, isOk, detail }) => [isOk ? "ok" : "FAIL", check, detail]),
  );
}

async function runChecks(address: string, flags: DoctorFlags): Promise<CheckResult[]> {
  // Imported on demand, so that `dnd --help` does not load the network stack.
  const [{ parseHostPort }, { Keyring }, { diagnose }] = await Promise.all([
    import("@dnd/gossip"),
    import("@dnd/protocol"),
    import("../doctor/diagnose.ts"),
  ]);

  const { cluster, keyFile } = flags;
  const keyring = keyFile === undefined ? undefined : Keyring.parse(readTextFile(keyFile));
  return diagnose(parseHostPort(address, DEFAULT_GOSSIP_PORT), { cluster, keyring });
}
