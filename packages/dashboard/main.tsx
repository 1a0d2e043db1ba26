import { type Client, type ClusterInfo, createClient, DndError } from "@dnd/client";
import { type JSX, render } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import { ClusterPage } from "./cluster/cluster_page.tsx";
import { KeysPage } from "./keys/keys_page.tsx";
import { LoginForm } from "./login_form.tsx";
import { assignColors } from "./shared/member_colors.ts";
import { usePolling } from "./shared/polling.ts";
import { type ViewRoute, useRoute } from "./shared/route.ts";

/** After this long without a response, the dashboard reports its node as unreachable. */
const CLUSTER_TIMEOUT_MS = 4000;

/** The token is kept in session storage, so closing the tab signs the user out. */
const TOKEN_STORAGE_KEY = "dnd-token";

/** A relative URL keeps the dashboard working when the API is mounted under a path prefix. */
const API_URL = new URL(".", document.baseURI).href;

function App(): JSX.Element {
  const [token, setToken] = useState(sessionStorage.getItem(TOKEN_STORAGE_KEY) ?? undefined);
  const client = useMemo(() => createClient({ urls: [API_URL], token }), [token]);
  const route = useRoute();
  const { value: cluster, error } = usePolling(() => fetchCluster(client), [client]);

  useEffect(() => {
    document.title = cluster === undefined ? "dnd" : `${cluster.name} · dnd`;
  }, [cluster?.name]);

  function signIn(newToken: string): void {
    sessionStorage.setItem(TOKEN_STORAGE_KEY, newToken);
    setToken(newToken);
  }

  function signOut(): void {
    sessionStorage.removeItem(TOKEN_STORAGE_KEY);
    setToken(undefined);
  }

  if (error instanceof DndError && error.code === "unauthorized") {
    return <LoginForm wasRejected={token !== undefined} onSubmit={signIn} />;
  }
  if (error instanceof DndError && error.code === "forbidden") {
    return (
      <>
        <Header currentPage={route.page} />
        {route.page === "keys" ? (
          // The token's role is unknown, so the node has to refuse a write that it does not allow.
          <KeysPage client={client} canWrite route={route} />
        ) : (
          <LimitedTokenNotice onSignOut={signOut} />
        )}
      </>
    );
  }
  if (cluster === undefined) {
    return <main>{error && <h1>{error.message}</h1>}</main>;
  }

  return (
    <>
      <Header
        currentPage={route.page}
        nodeName={cluster.name}
        isDisconnected={error !== undefined}
      />
      {route.page === "keys" ? (
        <KeysPage client={client} canWrite={cluster.role !== "read"} route={route} />
      ) : (
        <ClusterPage client={client} cluster={cluster} isDisconnected={error !== undefined} />
      )}
    </>
  );
}

function LimitedTokenNotice({ onSignOut }: { onSignOut: () => void }): JSX.Element {
  return (
    <main>
      <div class="summary muted">
        <h1>This token is limited to a key prefix.</h1>
        <p>
          It cannot see the cluster. To browse its keys, open <a href="#keys">Keys</a> and enter the
          prefix.
        </p>
        <button onClick={onSignOut}>Use another token</button>
      </div>
    </main>
  );
}

function Header(props: {
  currentPage: ViewRoute["page"];
  nodeName?: string;
  isDisconnected?: boolean;
}): JSX.Element {
  const pageLink = (page: ViewRoute["page"], title: string): JSX.Element => (
    <a href={`#${page}`} aria-current={page === props.currentPage ? "page" : undefined}>
      {title}
    </a>
  );

  return (
    <header>
      <b>dnd</b>
      <nav>
        {pageLink("cluster", "Cluster")}
        {pageLink("keys", "Keys")}
        <a href="docs">Docs</a>
      </nav>
      {props.nodeName !== undefined && (
        <span class="small muted">
          {props.isDisconnected === true ? (
            <span class="error">No connection to</span>
          ) : (
            <span class="desktop-only">Connected to</span>
          )}{" "}
          {props.nodeName}
        </span>
      )}
    </header>
  );
}

/** Fetches the membership, sorts it by name, and assigns a color to each new member. */
async function fetchCluster(client: Client): Promise<ClusterInfo> {
  const cluster = await client.cluster({ timeoutMs: CLUSTER_TIMEOUT_MS });
  const members = cluster.members.toSorted((a, b) =>
    a.name.localeCompare(b.name, "en", { numeric: true }),
  );

  assignColors(members);
  return { ...cluster, members };
}

render(<App />, document.body);
