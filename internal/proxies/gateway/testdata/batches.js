// Fetches the first URL over HTTP/2, and then two batches of ten overlapping requests on the same connection.
const http2 = require("node:http2");
const {setTimeout} = require("node:timers/promises");

const maxControlFrames = 26; // bytes

const first = new URL(process.argv[2]);
const site = http2.connect(first.origin, {rejectUnauthorized: false});
const get = path => new Promise(done => site.request({":path": path}).on("close", done).resume());

(async () => {
  await get(first.pathname);
  for (const batch of "ab") {
    const pending = [];
    for (let i = 0; i < 10; i++) {
      const before = site.socket.bytesWritten;
      pending.push(get(`/batch/products/category/item-number-${batch}${i}`));

      // Node.js joins the requests that are pending when it writes, and each must get a TLS record of its own.
      do {
        await setTimeout(5);
      } while (site.socket.bytesWritten <= before + maxControlFrames);
    }
    await Promise.all(pending);
  }
  site.destroy();
})();
