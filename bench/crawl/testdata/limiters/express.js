// Limits each "address" or each "key", as the argument says. A refusal is a 429 with Retry-After.
const { BIN, PAGE_SIZE, PORT } = process.env;
const express = require(`${BIN}/express`);
const { rateLimit } = require(`${BIN}/express-rate-limit`);

const limits = {
  // The defaults allow 5 requests a minute.
  address: {},
  key: { limit: 100, windowMs: 15 * 60_000, keyGenerator: (request) => request.get("Authorization") },
};

express()
  .set("trust proxy", 1)
  .use(rateLimit(limits[process.argv[2]]))
  .use((request, response) => response.send("x".repeat(PAGE_SIZE)))
  .listen(PORT, "127.0.0.1");
