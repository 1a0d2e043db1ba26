import { expect } from "chai";
import { cgroupLimitBytes } from "./process_memory.ts";

const V1_UNLIMITED = "9223372036854771712\n";
const v1Mount = (root: string) =>
  `40 36 0:36 ${root} /cg/memory rw,relatime shared:9 - cgroup cgroup rw,memory\n` +
  "46 36 0:42 / /cg/unified rw - cgroup2 cgroup2 rw\n";
const v2Mount = (root: string) => `30 24 0:26 ${root} /cg rw,nosuid - cgroup2 cgroup2 rw\n`;

const CASES: Record<string, [files: Record<string, string>, limit: number | undefined]> = {
  "a system without cgroups": [{}, undefined],
  "a version 2 cgroup without a limit": [
    { cgroup: "0::/a\n", mountinfo: v2Mount("/"), "/cg/a/memory.max": "max\n" },
    Infinity,
  ],
  "a service in a slice with a lower limit": [
    {
      cgroup: "0::/a.slice/b.slice/dnd.service\n",
      mountinfo: v2Mount("/"),
      "/cg/a.slice/memory.max": "512\n",
      "/cg/a.slice/b.slice/memory.max": "max\n",
      "/cg/a.slice/b.slice/dnd.service/memory.max": "2048\n",
    },
    512,
  ],
  "a cgroup that is throttled below its limit": [
    {
      cgroup: "0::/a\n",
      mountinfo: v2Mount("/"),
      "/cg/a/memory.max": "2048\n",
      "/cg/a/memory.high": "1024\n",
    },
    1024,
  ],
  "a container with a cgroup namespace": [
    { cgroup: "0::/\n", mountinfo: v2Mount("/"), "/cg/memory.max": "1024\n" },
    1024,
  ],
  "a container that has only its own cgroup mounted": [
    {
      cgroup: "0::/pods/a\\x2db/worker\n",
      mountinfo: v2Mount("/pods/a\\134x2db"),
      "/cg/memory.max": "1024\n",
    },
    1024,
  ],
  "a mount of an unrelated cgroup": [
    { cgroup: "0::/a\n", mountinfo: v2Mount("/b"), "/cg/memory.max": "1024\n" },
    undefined,
  ],
  "a version 1 container whose hidden parent has the limit": [
    {
      cgroup: "5:cpu:/\n4:memory:/ecs/task/dnd\n0::/\n",
      mountinfo: v1Mount("/ecs/task/dnd"),
      "/cg/memory/memory.limit_in_bytes": V1_UNLIMITED,
      "/cg/memory/memory.stat": "rss 1\nhierarchical_memory_limit 512\n",
    },
    512,
  ],
  "a version 1 cgroup with a lower soft limit": [
    {
      cgroup: "4:cpu,memory:/a\n",
      mountinfo: v1Mount("/"),
      "/cg/memory/a/memory.limit_in_bytes": "2048\n",
      "/cg/memory/a/memory.soft_limit_in_bytes": "256\n",
    },
    2048,
  ],
};

describe("cgroupLimitBytes", () => {
  for (const [title, [files, limit]] of Object.entries(CASES)) {
    it(`is ${limit} for ${title}`, () => {
      expect(cgroupLimitBytes((path) => files[path.replace("/proc/self/", "")])).to.equal(limit);
    });
  }
});
