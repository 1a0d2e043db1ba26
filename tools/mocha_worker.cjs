// With --parallel, a worker sends the results of a file as JSON. If one error contains a bigint,
// Mocha loses all of them, and reports a TypeError that names neither the test nor the file.
// Defining `BigInt.prototype.toJSON` would also help, but would change the code under test.
if (process.env.MOCHA_WORKER_ID !== undefined && process.send !== undefined) {
  const send = process.send.bind(process);
  const replaceBigInt = (_key, value) => (typeof value === "bigint" ? `${value}n` : value);

  process.send = (message, ...rest) =>
    send(JSON.parse(JSON.stringify(message, replaceBigInt)), ...rest);
}
