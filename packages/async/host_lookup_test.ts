import dns, { type LookupAddress } from "node:dns";
import { install, type Clock } from "@sinonjs/fake-timers";
import { expect } from "chai";
import { lacksNameServer, lookUpHost } from "./host_lookup.ts";
import { setTimerSource } from "./timers.ts";

type Callback = (error: Error | null, addresses?: LookupAddress[]) => void;

describe("lookUpHost", () => {
  const systemLookup = dns.lookup;
  let clock: Clock;
  let nameCount = 0;
  let name: string;
  /** The lookups in flight, oldest first. */
  let lookups: Callback[];

  beforeEach(() => {
    clock = install({
      toFake: ["setTimeout", "clearTimeout", "performance"],
      shouldClearNativeTimers: true,
    });
    setTimerSource(globalThis);
    name = `host-${++nameCount}.test`;
    lookups = [];
    const lookup = (_name: string, _options: object, callback: Callback) => lookups.push(callback);
    Object.assign(dns, { lookup });
  });

  afterEach(async () => {
    await fail("ENOTFOUND");
    Object.assign(dns, { lookup: systemLookup });
    clock.uninstall();
    setTimerSource();
  });

  /** Resolves to the first address, or to the code of the error. */
  function resolve(family = 4): Promise<string | undefined> {
    return lookUpHost(name, { family }).then(
      ([first]) => first?.address,
      (error: NodeJS.ErrnoException) => error.code,
    );
  }

  async function answer(address: string): Promise<void> {
    await clock.tickAsync(0);
    lookups.shift()?.(null, [{ address, family: 4 }]);
    await clock.tickAsync(0);
  }

  async function fail(code: string): Promise<void> {
    await clock.tickAsync(0);
    lookups.shift()?.(Object.assign(new Error(code), { code }));
    await clock.tickAsync(0);
  }

  it("has one lookup in flight for a name, whatever the callers' options", async () => {
    const results = Promise.all([resolve(), resolve(), resolve(6)]);

    await clock.tickAsync(60_000);
    expect(lookups).to.have.length(1);
    await answer("10.0.0.1");
    await answer("fd00::1");

    expect(await results).to.deep.equal(["10.0.0.1", "10.0.0.1", "fd00::1"]);
  });

  it("follows a change of address at once if the name server is quick", async () => {
    await Promise.all([resolve(), answer("10.0.0.1")]);

    const [address] = await Promise.all([resolve(), answer("10.0.0.2")]);

    expect(address).to.equal("10.0.0.2");
  });

  it("returns the previous result while a lookup is slow, and keeps the late one", async () => {
    await Promise.all([resolve(), answer("10.0.0.1")]);

    const [duringLookup] = await Promise.all([resolve(), clock.tickAsync(5_000)]);
    await answer("10.0.0.2");
    const [afterLookup] = await Promise.all([resolve(), clock.tickAsync(5_000)]);

    expect([duringLookup, afterLookup]).to.deep.equal(["10.0.0.1", "10.0.0.2"]);
  });

  it("outlasts a dead name server for a day", async () => {
    await Promise.all([resolve(), answer("10.0.0.1")]);

    const [early] = await Promise.all([resolve(), fail("EAI_AGAIN")]);
    await clock.tickAsync("25:00:00");
    const [late] = await Promise.all([resolve(), fail("EAI_AGAIN")]);

    expect([early, late]).to.deep.equal(["10.0.0.1", "EAI_AGAIN"]);
  });

  it("forgets the addresses of a name that no longer exists", async () => {
    await Promise.all([resolve(), answer("10.0.0.1")]);

    const [removed] = await Promise.all([resolve(), fail("ENOTFOUND")]);
    const [later] = await Promise.all([resolve(), fail("EAI_AGAIN")]);

    expect([removed, later]).to.deep.equal(["ENOTFOUND", "EAI_AGAIN"]);
  });

  it("blames the name server only for a name without an address or an answer", async () => {
    const verdicts: boolean[] = [];
    const steps = [
      () => clock.tickAsync(500),
      () => clock.tickAsync(1_000),
      () => fail("ENOTFOUND"),
      () => fail("EAI_AGAIN"),
      () => answer("10.0.0.1"),
      () => fail("EAI_AGAIN"),
    ];

    for (const step of steps) {
      void resolve();
      await step();
      verdicts.push(lacksNameServer(name));
    }

    expect(verdicts).to.deep.equal([false, true, false, true, false, false]);
  });
});
