// Fetches the pages with Node's fetch. The version of undici must be the one that Node bundles.
const {BIN, CONCURRENCY, PAGES, SITE, https_proxy} = process.env;
const {ProxyAgent} = require(`${BIN}/undici`);

const dispatcher = new ProxyAgent(https_proxy);
let next = 1;

async function work() {
  while (next <= Number(PAGES)) {
    try {
      const response = await fetch(`${SITE}/${next++}`, {dispatcher});
      console.log(`${response.status} ${(await response.arrayBuffer()).byteLength} 0`);
    } catch (error) {
      console.log(`0 0 0 ${String(error.cause?.cause ?? error.cause ?? error).split("\n")[0]}`);
    }
  }
}

console.log("start");
Promise.all(Array.from({length: Number(CONCURRENCY)}, work)).then(() => dispatcher.destroy());
