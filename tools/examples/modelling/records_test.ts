// The recipes other than the queue. They share a cluster, because starting one takes longest.
import { rejects } from "node:assert/strict";
import { type Client, DndError } from "@dnd/client";
import { DEADLINE_MS } from "@dnd/harness";
import { expect } from "chai";
import * as fc from "fast-check";
import { FEW_RUNS, oddJson, oddText, parseExactly, storedId } from "./_test_arbitraries.ts";
import { afterFirstList, readAll, useCluster } from "./_test_cluster.ts";
import { audit } from "./audit.ts";
import { book, type Booking } from "./bookings.ts";
import { key, readPage } from "./keys.ts";
import { migrate } from "./migrate.ts";
import { once } from "./once.ts";
import { readUser, type User } from "./schema.ts";
import { deleteUser, saveUser } from "./users.ts";

const HOUR_MS = 3_600_000;

const range = (length: number) => [...Array(length).keys()];

describe("The recipes for modelling data, on three nodes", function () {
  const { nodes, client, crash, race } = useCluster(this);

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

    it("returns each key once, whatever the keys and the size", async () => {
      const ids = fc.uniqueArray(oddText, { maxLength: 6 });
      const property = fc.asyncProperty(ids, fc.integer({ min: 1, max: 3 }), async (ids, size) => {
        const prefix = key(crypto.randomUUID(), "");
        await Promise.all(ids.map((id) => client().put(prefix + key(id), id)));

        let page = await readPage(client(), prefix, size);
        const items = [...page.items];
        while (page.next !== undefined) {
          expect(page.items).to.have.length(size);
          page = await readPage(client(), prefix, size, page.next);
          items.push(...page.items);
        }

        expect(items.map(({ value }) => value)).to.have.members(ids);
      });
      await fc.assert(property, FEW_RUNS);
    });

    it("refuses a size that is no positive integer, and shows it", async () => {
      for (const size of [0, -1, 1.5, "2"]) {
        const message = new RegExp(`size.* '?${size}'?$`);
        await rejects(readPage(client(), "files/", size as number), { message });
      }
    });
  });

  it("neither page nor migrate by the list of a minority @slow", async () => {
    await client().put(key("users", "a"), { id: "a", email: "a@example.com", team: "old" });
    const majority = nodes.slice(1);
    await Promise.all(majority.map((node) => node.kill()));
    const restart = () => Promise.all(majority.map((node) => node.start()));

    await rejects(readPage(client(), "users/", 1), { code: "quorum-unavailable" });
    await rejects(migrate(afterFirstList(client(), restart)), { code: "quorum-unavailable" });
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

    it("apply the first request with an id, report its repeats, and refuse any other", async () => {
      const id = fc.constantFrom("7", 7, "0000000000000007", "a/b", "a%2Fb");
      const request = fc.constantFrom(undefined, "pay 5", "\ud800", "\ud801");
      const calls = fc.array(fc.tuple(id, request), { minLength: 3, maxLength: 5 });

      const property = fc.asyncProperty(calls, async (calls) => {
        await client().deletePrefix("requests/");
        const counter = crypto.randomUUID();
        const applied = new Map<string, string | undefined>();

        for (const [id, request] of calls) {
          const call = once(client(), id as string, (tx) => tx.increment(counter), request);
          const isNew = !applied.has(String(id));
          if (applied.getOrInsert(String(id), request) === request) {
            expect(await call).to.equal(isNew);
          } else {
            await rejects(call, (error: Error) => error.message.includes(String(id)));
          }
        }
        expect(await client().get(counter)).to.equal(applied.size);
      });
      await fc.assert(property, FEW_RUNS);
    });

    it("refuse a missing request id, which all such requests would share", async () => {
      for (const id of ["", undefined, null]) {
        await rejects(once(client(), id as string, (tx) => tx.put("without-id", true)));
      }
      expect(await client().get("without-id")).to.equal(undefined);
    });

    it("keep one exact trail for each subject", async () => {
      const entries = fc.array(fc.tuple(storedId, oddJson), { minLength: 2, maxLength: 4 });

      const property = fc.asyncProperty(entries, async (entries) => {
        await Promise.all(["audit/", "audit-counts/"].map((name) => client().deletePrefix(name)));
        await client().transact(async (tx) => {
          for (const [id, json] of entries) {
            await audit(tx, parseExactly(id.json) as string, parseExactly(json) as object);
          }
        });

        for (const [subject, own] of Map.groupBy(entries, ([id]) => id.text)) {
          const range = { prefix: key("audit", subject, ""), values: true, raw: true } as const;
          const trail = await Array.fromAsync(client().entries<Uint8Array>(range));
          expect(trail.map(({ value }) => parseExactly(value))).to.deep.equal(
            own.map(([, json]) => parseExactly(json)),
          );
        }
      });
      await fc.assert(property, FEW_RUNS);
    });

    it("overwrite no entry if the count of a trail has been lost", async () => {
      const append = (action: string) => client().transact((tx) => audit(tx, "lost", { action }));
      await append("first");
      await client().delete(key("audit-counts", "lost"));

      await rejects(append("second"), { code: "precondition-failed" });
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
        users.flatMap(({ id, teams }) =>
          teams.map((team) => [key("teams", String(team), String(id)), id]),
        ),
      );
      return users;
    }

    const readIndexes = async () => [
      ...(await Array.fromAsync(client().entries({ prefix: "emails/" }))),
      ...(await Array.fromAsync(client().entries({ prefix: "teams/" }))),
    ];
    const clear = () =>
      Promise.all(["users/", "emails/", "teams/"].map((prefix) => client().deletePrefix(prefix)));

    beforeEach(clear);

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

    it("keep all else of a record when it is migrated and saved, and leave no key when deleted", async () => {
      const stored = fc.record({
        id: storedId,
        team: fc.option(storedId),
        extra: oddJson,
        contentType: fc.constantFrom("application/json", "application/vnd.user+json"),
        ttlMs: fc.constantFrom(undefined, HOUR_MS),
      });

      const property = fc.asyncProperty(stored, async ({ id, team, extra, ...options }) => {
        await clear();
        const name = key("users", id.text);
        const fields = `"id":${id.json},"extra":${extra}`;
        const json = `{${fields},"email":"Old@example.com","team":${team?.json ?? null}}`;
        await client().put(name, json, options);
        const before = await client().entry(name);

        async function expectStored(email: string, teams: string, indexKeys: string[]) {
          const after = await client().entry<Uint8Array>(name, { raw: true });
          expect(parseExactly(after?.value)).to.deep.equal(
            parseExactly(`{${fields},"email":"${email}","teams":[${teams}]}`),
          );
          expect(after?.contentType).to.equal(before?.contentType);
          expect(after?.expiresAt).to.equal(before?.expiresAt);

          const index = await readIndexes();
          expect(index.map((item) => item.key)).to.deep.equal(indexKeys);
          for (const { expiresAt = 0 } of index) {
            expect(expiresAt - (before?.expiresAt ?? 0)).to.be.within(0, DEADLINE_MS);
          }
        }

        await migrate(client());
        const teamKeys = team === null ? [] : [key("teams", team.text, id.text)];
        await expectStored("Old@example.com", team?.json ?? "", [
          "emails/old@example.com",
          ...teamKeys,
        ]);

        const user = await client().transact((tx) => readUser(tx, id.text));
        await save(client(), { id: (user as User).id, email: "new@example.com", teams: [] });
        await expectStored("new@example.com", "", ["emails/new@example.com"]);

        const remove = () => client().transact((tx) => deleteUser(tx, id.text));
        expect([await remove(), await remove()]).to.deep.equal([true, false]);
        expect(await readIndexes()).to.deep.equal([]);
      });
      await fc.assert(property, FEW_RUNS);
    });

    it("lose the TTL of their index keys with that of the record, and a field that is undefined", async () => {
      const user = { id: "a", email: "a@example.com", teams: ["sales"] };
      await client().put("users/a", { ...user, trial: true }, { ttlMs: HOUR_MS });
      await migrate(client());

      await client().transact(async (tx) => {
        tx.touch("users/a");
        await saveUser(tx, { ...user, trial: undefined } as User);
      });

      expect(await client().get("users/a")).to.deep.equal(user);
      const expiryTimes = (await readIndexes()).map(({ expiresAt }) => expiresAt);
      expect(expiryTimes).to.deep.equal([undefined, undefined]);
    });

    it("are migrated where possible, and the error names every other record", async () => {
      const odd = {
        "users/50%": { id: "50%", email: "percent@example.com", team: "old" },
        "users/6": { id: 7, email: "misplaced@example.com", team: "old" },
        "users/a/b": { id: "a/b", email: "slash@example.com", team: "old" },
        "users/no-email": { id: "no-email", team: "old" },
        "users/no-id": { email: "no-id@example.com", team: "old" },
        "users/null": null,
        "users/text": "text",
      };
      const ordinary = { "users/7": 7, "users/z": "z" };
      for (const [name, value] of Object.entries(odd)) {
        await client().put(name, value);
      }
      for (const [name, id] of Object.entries(ordinary)) {
        await client().put(name, { id, email: `${id}@example.com`, team: "old" });
      }

      await rejects(migrate(client()), ({ message }: Error) =>
        Object.keys(odd).every((name) => message.includes(name)),
      );

      expect(Object.fromEntries(await readAll(client(), "users/"))).to.deep.equal({
        ...odd,
        "users/7": { id: 7, email: "7@example.com", teams: ["old"] },
        "users/z": { id: "z", email: "z@example.com", teams: ["old"] },
      });
    });

    it("are refused with an id that has been rounded, is missing or is not Unicode", async () => {
      for (const id of [2 ** 60, undefined, null, "\ud800"]) {
        await rejects(save(client(), { id: id as string, email: "a@example.com", teams: [] }));
      }
      expect(await readIndexedUsers()).to.deep.equal([]);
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

    it("refuses a booking if another is made between its list and its commit", async () => {
      const room = "guarded";
      const other = () => book(client(1), { id: "other", room, startMs: 10, endMs: 20 });

      await book(afterFirstList(client(), other), { id: "own", room, startMs: 15, endMs: 25 });

      expect((await bookingsOf(room)).map(({ id }) => id)).to.deep.equal(["other"]);
    });

    it("returns true exactly if the booking is stored, and stores it if nothing overlaps", async () => {
      type Request = { id: string; room: unknown; startMs: number; hours: number; guest: unknown };
      const request = fc.record<Request>({
        id: fc.constantFrom("a", ""),
        room: fc.constantFrom("7", 7),
        startMs: fc.integer({ min: 9, max: 11 }),
        hours: fc.integer({ min: 1, max: 3 }),
        guest: fc.constantFrom(new Date(0), JSON.rawJSON("1234567890123456789"), undefined),
      });
      const requests = fc.array(request, { minLength: 2, maxLength: 4 });
      const first = { id: "a", room: "7", startMs: 9, hours: 1, guest: undefined };
      const second = { ...first, id: "", startMs: 10 };

      const property = fc.asyncProperty(requests, async (requests) => {
        await client().deletePrefix("bookings/");
        const stored = new Map<string, Booking>();

        for (const { hours, ...fields } of [...requests, ...requests.slice(0, 1)]) {
          const booking = { ...fields, endMs: fields.startMs + hours } as Booking;
          const overlaps = ({ startMs, endMs }: Booking) =>
            startMs < booking.endMs && booking.startMs < endMs;
          if (!stored.values().some(overlaps)) {
            stored.set(JSON.stringify(booking), booking);
          }
          expect(await book(client(), booking)).to.equal(stored.has(JSON.stringify(booking)));
        }

        const bookings = await bookingsOf("7");
        expect(bookings.map((each) => JSON.stringify(each))).to.have.members([...stored.keys()]);
      });
      const examples: [Request[]][] = [
        [[first, second, { ...second, startMs: 9, hours: 3 }]],
        [[first, { ...first, guest: "another" }]],
      ];
      await fc.assert(property, { ...FEW_RUNS, examples });
    });

    it("recognizes a repeated call whose fields have another order", async () => {
      await book(client(), { id: "a", room: "order", startMs: 1, endMs: 2 });

      expect(await book(client(), { endMs: 2, startMs: 1, room: "order", id: "a" })).to.equal(true);
    });

    it("refuses a time that would not sort, and names it", async () => {
      for (const startMs of ["10", 0.5, -1, NaN, new Date(1)]) {
        const booking = { id: "a", room: "odd", startMs, endMs: 20 } as Booking;
        await rejects(book(client(), booking), { name: "RangeError", message: /startMs/ });
      }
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
