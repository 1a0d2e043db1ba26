// The package declares types only for its main module, which has the same interface.
declare module "crc-32/crc32c.js" {
  import crc32 from "crc-32";
  export default crc32;
}

// Node.js has this function, but @types/node does not.
declare module "node:zlib" {
  const crc32c: ((bytes: Uint8Array) => number) | undefined;
}
