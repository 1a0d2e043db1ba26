import { hasCode, type WireGrants } from "@dnd/api";
import type { Client, ClusterInfo } from "@dnd/client";
import { type JSX, render } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import { ClusterPage } from "./cluster/cluster_page.tsx";
import { discardAllDrafts, unsavedKeys } from "./editor/use_editor.ts";
import { KeysPage } from "./keys/keys_page.tsx";
import { LoginForm } from "./login_form.tsx";
import { connect, covers, fetchGrants, storedToken, storeToken } from "./shared/access.ts";
import { assignColors } from "./shared/member_colors.ts";
import { type Polled, usePolling } from "./shared/polling.ts";
import { type ViewRoute, useRoute } from "./shared/route.ts";

/** After this long without a response, the dashboard reports its node as unreachable. */
const TIMEOUT_MS = 4000;

/** What the node says about the user, and about itself. */
interface Connection {
  grants: WireGrants;
  /** Undefined for a token that is limited to key prefixes. */
  cluster: ClusterInfo | undefined;
}

function App(): JSX.Element {
  const [token, setToken] = useState(storedToken);
  const client = useMemo(() => connect(), [token]);
  const route = useRoute();
  const connection = usePolling(() => fetchConnection(client), [client]);
  const { grants, cluster } = connection.value ?? {};

  useEffect(() => {
    document.title = cluster === undefined ? "dnd" : `${cluster.name} · dnd`;
  }, [cluster?.name]);

  function changeToken(newToken: string | undefined): void {
    storeToken(newToken);
    setToken(newToken);
  }

  function signOut(): void {
    if (unsavedKeys().length === 0 || confirm("Sign out, and discard your unsaved drafts?")) {
      discardAllDrafts();
      changeToken(undefined);
    }
  }

  if (hasCode(connection.error, "unauthorized")) {
    return <LoginForm wasRejected={token !== undefined} onSubmit={changeToken} />;
  }

  const page = cluster === undefined ? "keys" : route.page;
  return (
    <>
      <Header page={page} connection={connection} onSignOut={token ? signOut : undefined} />
      {grants === undefined && <main class="error">{connection.error?.message}</main>}
      {grants !== undefined && page === "keys" && (
        <KeysPage client={client} grants={grants} connection={connection} route={route} />
      )}
      {cluster !== undefined && page === "cluster" && (
        <ClusterPage client={client} cluster={cluster} connection={connection} />
      )}
    </>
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

async function fetchConnection(client: Client): Promise<Connection> {
  const grants = await fetchGrants(AbortSignal.timeout(TIMEOUT_MS));
  return { grants, cluster: covers(grants.read, "") ? await fetchCluster(client) : undefined };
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

render(<App />, document.body);
