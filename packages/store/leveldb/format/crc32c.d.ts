// The package declares types only for its main module, which has the same interface.
declare module "crc-32/crc32c.js" {
  import crc32 from "crc-32";
  export default crc32;
}
