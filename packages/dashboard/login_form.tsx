import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { isSendable } from "./shared/access.ts";

export interface LoginFormProps {
  /** Whether the node has rejected a token that the user entered earlier. */
  wasRejected: boolean;
  /** Whether that token has left unsaved work. */
  hasDrafts: boolean;
  onSubmit: (token: string) => void;
}

/** Asks for a bearer token when the node requires authentication. */
export function LoginForm({ wasRejected, hasDrafts, onSubmit }: LoginFormProps): JSX.Element {
  const [input, setInput] = useState("");
  const token = input.trim();
  const isMalformed = token !== "" && !isSendable(token);

  function submit(event: Event): void {
    event.preventDefault();

    if (isSendable(token)) {
      onSubmit(token);
    }
  }

  return (
    <main class="login">
      <form onSubmit={submit}>
        <h1>dnd</h1>
        <label for="token">Enter an access token from this node's token file.</label>
        <input
          id="token"
          type="password"
          autocomplete="current-password"
          autofocus
          value={input}
          onInput={(event) => setInput(event.currentTarget.value)}
        />
        <p role="alert" class="error">
          {isMalformed
            ? "Invalid token: it can have only Latin letters, digits and punctuation. Check the keyboard layout."
            : wasRejected && "Invalid token."}
        </p>
        {hasDrafts && <p class="warning">Another token does not get your unsaved drafts.</p>}
        <button class="primary">Sign in</button>
      </form>
    </main>
  );
}
