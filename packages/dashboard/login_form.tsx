import { hasCode, type WireGrants } from "@dnd/api";
import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { fetchGrants, isSendable } from "./shared/access.ts";

const INVALID_TOKEN = "Invalid token.";

export interface LoginFormProps {
  /** Whether the node has rejected a token that the user entered earlier. */
  wasRejected: boolean;
  /** Whether that token has left unsaved work. */
  hasDrafts: boolean;
  onAccepted: (token: string, grants: WireGrants) => void;
}

/**
 * Asks for a bearer token, and passes it on only once the node has accepted it. A change of token
 * can discard drafts, which a typo must not do.
 */
export function LoginForm({ wasRejected, hasDrafts, onAccepted }: LoginFormProps): JSX.Element {
  const [input, setInput] = useState("");
  const [failure, setFailure] = useState(wasRejected ? INVALID_TOKEN : undefined);
  const token = input.trim();
  const isMalformed = token !== "" && !isSendable(token);

  const field = useRef<HTMLInputElement>(null);
  useEffect(() => field.current?.focus(), []);

  function submit(event: Event): void {
    event.preventDefault();
    field.current?.focus();
    field.current?.select();

    if (isSendable(token)) {
      setFailure(undefined);
      fetchGrants(token).then(
        (grants) => onAccepted(token, grants),
        (error: Error) =>
          setFailure(hasCode(error, "unauthorized") ? INVALID_TOKEN : error.message),
      );
    }
  }

  return (
    <main class="login">
      <form onSubmit={submit}>
        <h1>dnd</h1>
        <label for="token">Enter an access token from this node's token file.</label>
        <input
          ref={field}
          id="token"
          type="password"
          autocomplete="current-password"
          value={input}
          onInput={(event) => setInput(event.currentTarget.value)}
        />
        <p role="alert" class="error">
          {isMalformed
            ? "Invalid token: it can have only Latin letters, digits and punctuation. Check the keyboard layout."
            : failure}
        </p>
        {hasDrafts && (
          <p class="warning">
            Signing in discards the drafts of keys that the token cannot read and write.
          </p>
        )}
        <button class="primary">Sign in</button>
      </form>
    </main>
  );
}
