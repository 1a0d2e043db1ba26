// The recipes other than the queue. They share a cluster, because starting one takes longest.
import { rejects } from "node:assert/strict";
import { type Client, DndError, type Transaction } from "@dnd/client";
import { expect } from "chai";
import { afterFirstList, readAll, useCluster } from "./_test_cluster.ts";
import { audit } from "./audit.ts";
import { book, type Booking } from "./bookings.ts";
import { key, readPage } from "./keys.ts";
import { migrate } from "./migrate.ts";
import { once } from "./once.ts";
import type { User } from "./schema.ts";
import { deleteUser, saveUser } from "./users.ts";

const range = (length: number) => [...Array(length).keys()];

describe("The recipes for modelling data, on three nodes", function () {
  const { client, crash, race } = useCluster(this);

  describe("readPage", () => {
    it("returns full pages where a list returns short ones, although a node is killed @slow", async () => {
      const dnd = client();
      const keys = range(12).map((index) => key("files", index));
      for (const name of keys) {
        await dnd.put(name, "x".repeat(300_000));
      }
      const { items } = await dnd.list({ prefix: "files/", limit: 6, values: true });
      expect(items).to.have.length.below(6);

      const first = await readPage(dnd, "files/", 6);
      await crash();
      const second = await readPage(dnd, "files/", 6, first.next);

      expect(first.items.map((item) => item.key)).to.deep.equal(keys.slice(0, 6));
      expect(second.items.map((item) => item.key)).to.deep.equal(keys.slice(6));
      expect(second.next).to.equal(undefined);
    });
  });

  describe("once and audit", () => {
    it("record each change once and in order, if each is sent twice and a node is killed @slow", async () => {
      await race(24, (dnd, index) =>
        once(dnd, `deposit-${index >> 1}`, async (tx) => {
          const balance = ((await tx.get<number>("balance")) ?? 0) + 5;
          tx.put("balance", balance);
          await audit(tx, "balance", { balance });
        }),
      );

      expect([...(await readAll(client(), key("audit", "balance", "")))]).to.deep.equal(
        range(12).map((index) => [key("audit", "balance", index + 1), { balance: 5 * index + 5 }]),
      );
      expect(await client().get("balance")).to.equal(60);
    });

    it("keep every entry that one transaction appends concurrently", async () => {
      const events = [{ action: "paid" }, { action: "shipped" }];

      await client().transact((tx) => Promise.all(events.map((each) => audit(tx, "order", each))));

      const trail = await readAll(client(), key("audit", "order", ""));
      expect([...trail.values()]).to.deep.equal(events);
    });
  });

  describe("users", () => {
    const save = (dnd: Client, user: User) => dnd.transact((tx) => saveUser(tx, user));
    const putOldUser = (id: string, email = `${id}@example.com`) =>
      client().put(key("users", id), { id, email, team: "old" });

    /** Returns the users, after checking that the indexes have exactly their keys. */
    async function readIndexedUsers(): Promise<User[]> {
      const users = [...(await readAll<User>(client(), "users/")).values()];

      expect([...(await readAll(client(), "emails/"))]).to.have.deep.members(
        users.map(({ id, email }) => [key("emails", email.toLowerCase()), id]),
      );
      expect([...(await readAll(client(), "teams/"))]).to.have.deep.members(
        users.flatMap(({ id, teams }) => teams.map((team) => [key("teams", team, id), id])),
      );
      return users;
    }

    beforeEach(() =>
      Promise.all(["users/", "emails/", "teams/"].map((prefix) => client().deletePrefix(prefix))),
    );

    it("keep unique addresses and exact indexes while they compete and a node is killed @slow", async () => {
      const results = await race(36, async (dnd, index) => {
        const email = `${index % 2 === 0 ? "name" : "NAME"}${index % 5}@example.com`;
        try {
          await save(dnd, { id: `u${index % 8}`, email, teams: ["all", `r/d ${index}`] });
          return "saved";
        } catch (error) {
          if (error instanceof DndError && error.code === "precondition-failed") {
            return "taken";
          }
          throw error;
        }
      });

      expect(results).to.include.members(["saved", "taken"]);
      expect(await readIndexedUsers()).to.have.length.within(1, 5);
    });

    it("give up their old address and teams when they change", async () => {
      await save(client(), { id: "a", email: "old@example.com", teams: ["left", "kept"] });
      await save(client(), { id: "a", email: "new@example.com", teams: ["kept", "joined"] });
      await save(client(), { id: "b", email: "old@example.com", teams: [] });

      expect(await readIndexedUsers()).to.have.length(2);
      await rejects(save(client(), { id: "b", email: "NEW@example.com", teams: [] }), {
        code: "precondition-failed",
      });
    });

    it("are migrated without undoing concurrent changes, while a node is killed @slow", async () => {
      const ids = range(20).map((index) => `u${index}`);
      await Promise.all(ids.map((id) => putOldUser(id)));
      const changed = (id: string) => ({ id, email: `${id}@example.org`, teams: ["new"] });
      const migrated = (id: string) => ({ id, email: `${id}@example.com`, teams: ["old"] });

      // Two changes come between the list and its use, and the others race with the migration.
      let changes: Promise<unknown> | undefined;
      const migrator = afterFirstList(client(), async () => {
        await client().transact((tx) => deleteUser(tx, "u0"));
        await save(client(), changed("u1"));
        changes = race(8, (dnd, index) => save(dnd, changed(`u${index + 10}`)));
      });
      await migrate(migrator).catch(() => migrate(client()));
      await changes;

      expect(await readIndexedUsers()).to.have.deep.members([
        ...["u1", ...ids.slice(10, 18)].map(changed),
        ...[...ids.slice(2, 10), ...ids.slice(18)].map(migrated),
      ]);
    });

    it("stop a migration at an address that two old records share", async () => {
      await putOldUser("a", "shared@example.com");
      await putOldUser("b", "shared@example.com");

      await rejects(migrate(client()), {
        code: "precondition-failed",
        key: key("emails", "shared@example.com"),
      });
      await client().transact((tx) => deleteUser(tx, "b"));

      expect(await readIndexedUsers()).to.have.length(1);
    });
  });

  describe("book", () => {
    const bookingsOf = async (room: string) => [
      ...(await readAll<Booking>(client(), key("bookings", room, ""))).values(),
    ];

    /** Books the room, while somebody else does so between the list and the commit. */
    async function bookDuringAnother(dnd: Client, room: string): Promise<string[]> {
      const other = () => book(client(1), { id: "other", room, startMs: 10, endMs: 20 });
      await book(afterFirstList(dnd, other), { id: "own", room, startMs: 15, endMs: 25 });
      return (await bookingsOf(room)).map(({ id }) => id);
    }

    it("double-books if it relies on the list, and does not read the guard key", async () => {
      const withoutReads = (tx: Transaction) => ({ ...tx, get: async () => undefined });
      const unguarded: Client = {
        ...client(),
        transact: (fn) => client().transact((tx) => fn(withoutReads(tx))),
      };

      expect(await bookDuringAnother(unguarded, "unguarded")).to.deep.equal(["other", "own"]);
    });

    it("does not double-book with the guard key", async () => {
      expect(await bookDuringAnother(client(), "guarded")).to.deep.equal(["other"]);
    });

    it("accepts adjacent bookings and a repeated call, and refuses an empty booking", async () => {
      const bookHall = (id: string, startMs: number, endMs: number) =>
        book(client(), { id, room: "hall", startMs, endMs });

      expect(await bookHall("noon", 12, 13)).to.equal(true);
      expect(await bookHall("later", 13, 100)).to.equal(true);
      expect(await bookHall("earlier", 9, 12)).to.equal(true);
      expect(await bookHall("noon", 12, 13)).to.equal(true);
      expect(await bookHall("all day", 0, 200)).to.equal(false);
      await rejects(bookHall("empty", 300, 300), RangeError);
    });

    it("gives each of 20 rooms to one of three callers while a node is killed", async () => {
      const results = await race(60, (dnd, index) => {
        const room = `room ${Math.floor(index / 3)}`;
        return book(dnd, { id: String(index), room, startMs: index % 3, endMs: 10 });
      });

      const stored = await Promise.all(range(20).map((index) => bookingsOf(`room ${index}`)));
      expect(stored.map(({ length }) => length)).to.deep.equal(Array(20).fill(1));
      expect(stored.flat().map(({ id }) => Number(id))).to.deep.equal(
        range(60).filter((index) => results[index]),
      );
    });
  });
});
