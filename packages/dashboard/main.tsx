import { hasCode, type WireGrants } from "@dnd/api";
import type { Client, ClusterInfo } from "@dnd/client";
import { type JSX, render } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { ClusterPage } from "./cluster/cluster_page.tsx";
import { guardDoubleClicks } from "./editor/double_click.ts";
import { Drafts, DraftsContext } from "./editor/drafts.ts";
import { KeysPage } from "./keys/keys_page.tsx";
import { LoginForm } from "./login_form.tsx";
import {
  connect,
  covers,
  fetchGrants,
  storedToken,
  storeToken,
  TIMEOUT_MS,
} from "./shared/access.ts";
import { rescueLostFocus } from "./shared/focus.ts";
import { assignColors } from "./shared/member_colors.ts";
import { type Polled, usePolling } from "./shared/polling.ts";
import { currentRoute, replaceRoute, type ViewRoute, useRoute } from "./shared/route.ts";

/** What the node says about the user, and about itself. */
interface Connection {
  grants: WireGrants;
  /** Undefined for a token that is limited to key prefixes. */
  cluster: ClusterInfo | undefined;
}

/** What a poll returns for a rejected token. As an error, it would end with the next outage. */
const REJECTED = "rejected";

function App(): JSX.Element {
  const start = () => ({ token: storedToken(), drafts: new Drafts() });
  const [{ token, drafts }, setUser] = useState(start);

  // The Back button can restore a page from before another token has signed in.
  useEffect(() => {
    addEventListener("pageshow", () =>
      setUser((user) => (user.token === storedToken() ? user : start())),
    );
  }, []);

  /** A sign-out has no grants, and so keeps no draft. */
  function changeToken(newToken?: string, grants?: WireGrants): void {
    storeToken(newToken);
    drafts.restrictTo(grants ?? { read: [], write: [] });
    setUser({ token: newToken, drafts });
  }

  // The key makes Preact drop all else that the page holds for one token when another signs in.
  return <Session key={token ?? ""} token={token} drafts={drafts} onChangeToken={changeToken} />;
}

/** The dashboard of one token. */
function Session(props: {
  token: string | undefined;
  drafts: Drafts;
  onChangeToken: (token: string | undefined, grants?: WireGrants) => void;
}): JSX.Element {
  const { token, drafts, onChangeToken } = props;
  const client = useMemo(() => connect(), []);
  const route = useRoute();
  const polled = usePolling(() => fetchConnection(client), [client]);
  const isRejected = polled.value === REJECTED;
  const connection = { ...polled, value: polled.value === REJECTED ? undefined : polled.value };
  const { grants, cluster } = connection.value ?? {};

  useEffect(() => {
    document.title = cluster === undefined ? "dnd" : `${cluster.name} · dnd`;
  }, [cluster?.name]);

  useEffect(() => {
    const warn = (event: Event) => drafts.unsavedKeys.length > 0 && event.preventDefault();
    addEventListener("beforeunload", warn);
    return () => removeEventListener("beforeunload", warn);
  }, []);

  // The URL names the keys that this token was using. A link that only led to the sign-in stays.
  const forgetRoute = () => replaceRoute({ page: currentRoute().page });
  const wasAccepted = useRef(false);
  wasAccepted.current ||= grants !== undefined;
  useEffect(() => void (isRejected && wasAccepted.current && forgetRoute()), [isRejected]);

  function signOut(): void {
    if (drafts.unsavedKeys.length === 0 || confirm("Sign out, and discard your unsaved drafts?")) {
      forgetRoute();
      onChangeToken(undefined);
    }
  }

  if (isRejected) {
    return (
      <LoginForm
        wasRejected={token !== undefined}
        hasDrafts={drafts.unsavedKeys.length > 0}
        onAccepted={onChangeToken}
      />
    );
  }

  const page = cluster === undefined ? "keys" : route.page;
  return (
    <DraftsContext.Provider value={drafts}>
      <Header page={page} connection={connection} onSignOut={token ? signOut : undefined} />
      {grants === undefined && <main class="error">{connection.error?.message}</main>}
      {grants !== undefined && page === "keys" && (
        <KeysPage client={client} grants={grants} connection={connection} route={route} />
      )}
      {cluster !== undefined && page === "cluster" && (
        <ClusterPage client={client} cluster={cluster} connection={connection} route={route} />
      )}
    </DraftsContext.Provider>
  );
}

function Header(props: {
  page: ViewRoute["page"];
  connection: Polled<Connection>;
  onSignOut: (() => void) | undefined;
}): JSX.Element {
  const { value, error } = props.connection;
  const nodeName = value?.cluster?.name ?? location.host;
  const pageLink = (page: ViewRoute["page"], title: string): JSX.Element => (
    <a href={`#${page}`} aria-current={page === props.page ? "page" : undefined}>
      {title}
    </a>
  );

  return (
    <header>
      <b>dnd</b>
      <nav>
        {value?.cluster !== undefined && pageLink("cluster", "Cluster")}
        {value !== undefined && pageLink("keys", "Keys")}
        <a href="docs">Docs</a>
      </nav>
      {value !== undefined && (
        <span class="small muted">
          {error === undefined ? (
            <span class="desktop-only">Connected to</span>
          ) : (
            <span class="error">No connection to</span>
          )}{" "}
          {nodeName}
        </span>
      )}
      {props.onSignOut !== undefined && (
        <button class="link small" onClick={props.onSignOut}>
          Sign out
        </button>
      )}
    </header>
  );
}

async function fetchConnection(client: Client): Promise<Connection | typeof REJECTED> {
  try {
    const grants = await fetchGrants(storedToken());
    return { grants, cluster: covers(grants.read, "") ? await fetchCluster(client) : undefined };
  } catch (error) {
    if (hasCode(error, "unauthorized")) {
      return REJECTED;
    }
    throw error;
  }
}

/** Fetches the membership, sorts it by name, and assigns a color to each new member. */
async function fetchCluster(client: Client): Promise<ClusterInfo> {
  const cluster = await client.cluster({ timeoutMs: TIMEOUT_MS });
  const members = cluster.members.toSorted((a, b) =>
    a.name.localeCompare(b.name, "en", { numeric: true }),
  );

  assignColors(members);
  return { ...cluster, members };
}

guardDoubleClicks();
rescueLostFocus();
render(<App />, document.body);
