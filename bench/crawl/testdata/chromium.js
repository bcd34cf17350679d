// Opens the pages in Chromium, in a few tabs at every concurrency.
const {execSync} = require("node:child_process");
const {realpathSync} = require("node:fs");
const {BIN, PAGES, SITE, https_proxy} = process.env;
const {chromium} = require(`${realpathSync(`${BIN}/playwright`)}/../lib/node_modules/playwright`);

const tabs = 4;
let next = 1;

async function work(tab) {
  while (next <= Number(PAGES)) {
    try {
      const response = await tab.goto(`${SITE}/${next++}`);
      // Playwright's response.body() may request the page again.
      const bytes = await tab.evaluate(() => performance.getEntriesByType("navigation")[0].decodedBodySize);
      console.log(`${response.status()} ${bytes} 0`);
    } catch (error) {
      console.log(`0 0 0 ${error.message.split("\n")[0].replace(/https:\S+/g, "URL")}`);
    }
  }
}

(async () => {
  // Only the tabs use the proxy. Chromium's own requests bypass it and fail to resolve.
  const browser = await chromium.launch({
    executablePath: execSync("command -v chromium").toString().trim(),
    args: [
      "--disable-background-networking", "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
      "--ignore-certificate-errors",
    ],
  });
  const {origin, username, password} = new URL(https_proxy);
  const context = await browser.newContext({proxy: {server: origin, username: decodeURIComponent(username), password}});
  const opened = await Promise.all(Array.from({length: tabs}, () => context.newPage()));
  console.log("start");
  await Promise.all(opened.map(work));
  await browser.close();
})();
