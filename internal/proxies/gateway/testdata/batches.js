// Fetches the first URL over HTTP/2, and then two batches of ten overlapping requests on the same connection.
const http2 = require("node:http2");
const {setTimeout} = require("node:timers/promises");

const first = new URL(process.argv[2]);
const site = http2.connect(first.origin, {rejectUnauthorized: false});
const get = path => new Promise(done => site.request({":path": path}).on("close", done).resume());

(async () => {
  await get(first.pathname);
  for (const batch of "ab") {
    const pending = [];
    for (let i = 0; i < 10; i++) {
      pending.push(get(`/batch/products/category/item-number-${batch}${i}`));
      await setTimeout(5); // each request gets a TLS record of its own
    }
    await Promise.all(pending);
  }
  site.destroy();
})();
