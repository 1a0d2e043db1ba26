import { rm, writeFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { createNode, type DndNode } from "@dnd/server";
import { expect } from "chai";
import { documentedConfig, Proxy } from "../network/_test_proxy.ts";
import { temporaryPath } from "../support/fixtures.ts";
import { findProgram, skip } from "../support/prerequisites.ts";
import { useTab } from "./_test_tab.ts";

const TESTDATA = new URL("http/testdata/", import.meta.resolve("@dnd/server/package.json"));
const TOKENS = "read reader-token\nadmin admin-token\nwrite app-token app/\nread app-token docs/\n";

describe("Access to the dashboard", function () {
  const tab = useTab(this);
  const { heading, button, link, text, valueField, showsValue } = tab;

  describe("with tokens, from a link on another site", () => {
    const tokenFile = temporaryPath();
    let node: DndNode;

    before(async () => {
      await writeFile(tokenFile, TOKENS);
      node = await createNode({ ephemeral: true, http: { webPort: 0 }, tokenFile });
      await node.put("readme", "Hello");
      await node.put("app/1", 1);
      await node.put("docs/1", 2);
    });

    after(async () => {
      await node?.close();
      await rm(tokenFile, { force: true });
    });

    beforeEach(async () => {
      await tab.page.setContent(`<a href="http://${node.webAddress}/#keys?key=readme">dnd</a>`);
      await tab.page.getByRole("link").click();
    });

    async function signIn(token: string): Promise<void> {
      const tokenField = tab.page.getByLabel("token");
      await tokenField.fill(token);
      await tokenField.press("Enter");
    }

    it("rejects an unknown token, and accepts a second attempt", async () => {
      await signIn("wrong-token");
      await tab.page.getByText("Invalid token").waitFor();

      await signIn("reader-token");
      await valueField().waitFor();
    });

    it("rejects a token that no header can carry, and accepts a second attempt", async () => {
      await signIn("reаder-token");
      await text("Invalid token").waitFor();

      await signIn("reader-token");
      await valueField().waitFor();
    });

    it("offers a token with prefixes only what it may do, and lets it sign out", async () => {
      await signIn("app-token");

      await link("docs/").click();
      await link("docs/1").click();
      await showsValue("2");
      expect(await valueField().isEditable()).to.equal(false);
      expect(await link("New key").or(link("Cluster")).or(button("Save")).count()).to.equal(0);

      await link("All keys").click();
      await link("app/").click();
      await link("app/1").click();
      await button("Delete").waitFor();
      await link("New key").waitFor();

      await button("Sign out").click();
      await signIn("reader-token");
      await link("Cluster").waitFor();
      expect(tab.page.url()).not.to.include("app");
      await link("Cluster").click();
      await heading(/standalone.*healthy/).waitFor();
    });

    describe("after a token with a draft has lost its access", () => {
      const pageContent = () =>
        tab.page.evaluate(() => {
          const fields = [...document.querySelectorAll<HTMLInputElement>("input, textarea")];
          return [
            location.href,
            document.body.innerText,
            ...fields.map(({ value }) => value),
          ].join();
        });

      async function setTokens(extra: string): Promise<void> {
        await writeFile(tokenFile, TOKENS + extra);
        await node.reload();
      }

      beforeEach(async () => {
        await setTokens("write old-token\n");
        await signIn("old-token");
        await valueField().fill("Hello draft");
      });

      it("shows nothing of it to the next token", async () => {
        await setTokens("");
        await signIn("app-token");
        await link("app/").waitFor();
        expect(await pageContent()).not.to.match(/Hello|readme/);

        await tab.page.evaluate(() => (location.hash = "#keys?key=readme"));
        await text("cannot read the key").waitFor();
        expect(await pageContent()).not.to.match(/Hello/);
      });

      it("passes on only the drafts that the next token may read and write", async () => {
        const draftLinks = tab.page.locator(".drafts").getByRole("link");
        for (const [key, value] of Object.entries({ "app/1": "1", "docs/1": "2" })) {
          await tab.page.evaluate((hash) => (location.hash = hash), `#keys?key=${key}`);
          await showsValue(value);
          await valueField().fill("3");
        }
        await tab.page.evaluate(() => (location.hash = "#keys?prefix=secret/&key="));
        await tab.page.getByRole("textbox", { name: "Key", exact: true }).fill("app/new");
        await valueField().fill("4");

        await setTokens("");
        await signIn("app-token");
        await link("app/").waitFor();

        expect(await draftLinks.allTextContents()).to.deep.equal(["app/1", "a new key"]);
        await link("app/1").click();
        await showsValue("3");
        await link("a new key").click();
        await showsValue("4");
        await button("Discard changes").click();
        await showsValue("");
        expect(await pageContent()).not.to.match(/Hello|readme|secret/);
      });

      it("passes on no draft after a sign-out", async () => {
        tab.page.once("dialog", (dialog) => void dialog.accept());
        await button("Sign out").click();
        await signIn("admin-token");

        await link("readme").click();
        await showsValue("Hello");
      });

      it("passes on no draft if the page is restored after another token has signed in", async () => {
        await tab.page.evaluate(() => dispatchEvent(new Event("pageshow")));
        await showsValue("Hello draft");

        await tab.page.evaluate(() => {
          sessionStorage.setItem("dnd-token", "admin-token");
          dispatchEvent(new Event("pageshow"));
        });
        await showsValue("Hello");
      });

      it("keeps the draft and the focus if the next token is mistyped", async () => {
        await setTokens("");
        const focusedField = tab.page.locator("#token:focus");
        await focusedField.fill("old-tokem");
        const refusal = tab.page.waitForResponse(
          (response) => response.request().headers().authorization === "Bearer old-tokem",
        );
        await button("Sign in").click();
        await refusal;
        await text("Invalid token").waitFor();
        await focusedField.waitFor();

        await setTokens("write old-token\n");

        await tab.page.locator(".drafts").getByRole("link", { name: "readme" }).click();
        await showsValue("Hello draft");
      });

      it("does not show it again while the node is unreachable", async () => {
        await setTokens("");
        await tab.page.getByLabel("token").waitFor();

        await tab.page.route(/grants/, (route) => route.abort());
        await tab.page.waitForEvent("requestfailed", (request) => request.url().includes("grants"));
        await tab.page.waitForRequest(/grants/);

        expect(await pageContent()).not.to.match(/Hello|readme/);
      });

      it("hides a key that the token may no longer read, and keeps the draft for it", async () => {
        await setTokens("write old-token app/\n");
        await text("cannot read the key").waitFor();
        expect(await pageContent()).not.to.match(/Hello/);

        await setTokens("write old-token\n");
        await showsValue("Hello draft");
      });
    });

    it("shows a value to a reader, without any means to change it", async () => {
      await signIn("reader-token");

      await showsValue("Hello");
      expect(await valueField().isEditable()).to.equal(false);
      expect(await tab.page.getByRole("button").allTextContents()).to.deep.equal(["Sign out"]);
    });
  });

  /** Uses the status, the watch, a write and the manual, which need different URLs. */
  async function useEveryPart(node: DndNode, url: string): Promise<void> {
    await tab.page.goto(url);
    await heading(/standalone.*healthy/).waitFor();
    await text("No changes since").waitFor();

    await node.put("a//b?", "old");
    await tab.page.locator(".feed").getByRole("link").click();
    await showsValue("old");
    await valueField().fill("new");
    await tab.readAndClick("Save");
    await text("Saved.").waitFor();
    expect(await node.get("a//b?")).to.equal("new");

    await link("Docs").click();
    await tab.page.getByRole("searchbox").fill("restore");
    await tab.page
      .getByRole("link", { name: /: .*restor/i })
      .first()
      .click();
    await link("dnd").click();
    await heading(/standalone.*healthy/).waitFor();
  }

  it("works over TLS", async () => {
    const [tlsCert, tlsKey] = ["cert.pem", "key.pem"].map((name) =>
      fileURLToPath(new URL(name, TESTDATA)),
    );
    await using node = await createNode({ ephemeral: true, http: { webPort: 0 }, tlsCert, tlsKey });

    await useEveryPart(node, `https://${node.webAddress}/`);
  });

  it("works under the path prefix of the documented nginx configuration", async function () {
    if (findProgram("nginx") === undefined) {
      skip(this, "this test needs nginx");
    }
    await using node = await createNode({ ephemeral: true, http: {} });
    await using proxy = new Proxy();
    await proxy.start(
      "nginx",
      documentedConfig("nginx", Array(3).fill(node.httpAddress) as string[]),
    );

    await useEveryPart(node, `https://${proxy.address}/dnd/`);
  });
});
