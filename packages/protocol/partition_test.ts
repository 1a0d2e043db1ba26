import { hashKey, MAX_KEY_BYTES } from "@dnd/api";
import { expect } from "chai";
import { internalKey } from "./internal_key.ts";
import {
  BUCKETS_PER_PARTITION,
  bucketOf,
  PARTITION_COUNT,
  partitionOf,
  positionOf,
} from "./partition.ts";

// The test vectors of SPEC.md, computed with Python's binascii.crc_hqx.
const VECTORS = [
  { key: "a", bucket: 61981, partition: 968 },
  { key: "user1", bucket: 32427, partition: 506 },
  { key: "123456789", bucket: 50956, partition: 796 },
  { key: "é", bucket: 40721, partition: 636 },
  { key: "🔑", bucket: 13258, partition: 207 },
  { key: "redis/0/user1", bucket: 32427, partition: 506 },
  { key: "redis/1/user1", bucket: 46089, partition: 720 },
  { key: "{user1}.cart", bucket: 38161, partition: 596 },
];

describe("the partition function", () => {
  for (const { key, bucket, partition } of VECTORS) {
    it(`maps "${key}" to bucket ${bucket} of partition ${partition}`, () => {
      expect(bucketOf(key)).to.equal(bucket);
      expect(partitionOf(key)).to.equal(partition);
    });
  }

  it("divides the 16-bit bucket numbers evenly among the partitions", () => {
    expect(PARTITION_COUNT * BUCKETS_PER_PARTITION).to.equal(2 ** 16);
  });

  it("puts an internal key into the bucket of its owner, however long that is", () => {
    for (const owner of ["user1", "redis/0/user1", "é".repeat(MAX_KEY_BYTES / 2)]) {
      expect(bucketOf(internalKey("p", owner))).to.equal(bucketOf(owner));
    }
  });

  it("tells apart keys that end alike, however often they alternate", () => {
    const keys = ["a/name", "b/name", "b/name", "a/name"];

    expect(keys.map(bucketOf)).to.deep.equal(keys.map(hashKey));
  });

  it("gives a key the scan position that SPEC.md states", () => {
    expect(positionOf("123456789")).to.equal(0xc70c15e2b0d3);
  });
});
