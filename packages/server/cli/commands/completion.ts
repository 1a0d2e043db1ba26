// Shell completion scripts, generated from the command tree so that they never go out of date.
import { Argument, type Command, type Option } from "commander";
import { print } from "../output/output.ts";

const SHELLS = ["bash", "zsh", "fish"] as const;

type Shell = (typeof SHELLS)[number];

const INSTALLATION_HELP = `
Example: dnd completion bash

To enable completion, add one line to your shell's startup file:
  eval "$(dnd completion bash)"    in ~/.bashrc
  eval "$(dnd completion zsh)"     in ~/.zshrc, after compinit
  dnd completion fish | source     in ~/.config/fish/config.fish`;

/** Lets zsh run a completion script written for bash. */
const ZSH_PREAMBLE = "autoload -U +X bashcompinit && bashcompinit\n";

/** Registers `dnd completion`. */
export function register(program: Command): void {
  program
    .command("completion")
    .description("print a shell completion script")
    .addArgument(new Argument("<shell>").choices(SHELLS))
    .addHelpText("after", INSTALLATION_HELP)
    .action((shell: Shell) => print(completionScript(shell, program)));
}

/** Returns a script that completes the program's commands, options and argument choices. */
export function completionScript(shell: Shell, program: Command): string {
  switch (shell) {
    case "bash":
      return bashScript(program);
    case "zsh":
      return ZSH_PREAMBLE + bashScript(program);
    case "fish":
      return fishScript(program);
  }
}

function bashScript(program: Command): string {
  const cases = program.commands.map((command) => {
    const flags = allOptions(command).map((option) => option.long);
    const candidates = [...positionalCandidates(command), ...flags];
    return `    ${namesAndAliases(command).join("|")}) words="${candidates.join(" ")}" ;;`;
  });

  return [
    "_dnd() {",
    `  local words="${positionalCandidates(program).join(" ")}"`,
    '  [ "$COMP_CWORD" -gt 1 ] && case "${COMP_WORDS[1]}" in',
    ...cases,
    "  esac",
    '  COMPREPLY=($(compgen -W "$words" -- "${COMP_WORDS[COMP_CWORD]}"))',
    "}",
    "complete -o default -F _dnd dnd",
    "",
  ].join("\n");
}

function fishScript(program: Command): string {
  const rules: string[] = [];

  for (const command of program.commands) {
    const description = fishQuote(command.description());
    rules.push(`-f -n __fish_use_subcommand -a ${command.name()} -d ${description}`);

    const names = namesAndAliases(command).join(" ");
    const condition = fishQuote(`contains -- (commandline -opc)[2] ${names}`);
    for (const candidate of positionalCandidates(command)) {
      rules.push(`-f -n ${condition} -a ${candidate}`);
    }
    for (const option of allOptions(command)) {
      rules.push(`-n ${condition} -l ${option.name()} -d ${fishQuote(option.description)}`);
    }
  }

  return rules.map((rule) => `complete -c dnd ${rule}\n`).join("");
}

function fishQuote(text: string): string {
  return `'${text.replace(/['\\]/g, "\\$&")}'`;
}

function namesAndAliases(command: Command): string[] {
  return [command.name(), ...command.aliases()];
}

/** Returns the command's subcommands and the fixed choices of its arguments. */
function positionalCandidates(command: Command): string[] {
  const subcommands = command.commands.map((subcommand) => subcommand.name());
  const choices = command.registeredArguments.flatMap((argument) => argument.argChoices ?? []);
  return [...subcommands, ...choices];
}

/** Returns the visible options of the command and of its subcommands, without duplicates. */
function allOptions(command: Command): Option[] {
  const options = [command, ...command.commands].flatMap(({ options }) => options);
  const optionsByFlag = new Map(options.map((option) => [option.long, option]));
  return [...optionsByFlag.values()].filter(({ hidden }) => !hidden);
}
