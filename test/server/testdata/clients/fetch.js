// fetch.js LIBRARY URL: prints the bodies of two requests. No client has a proxy setting.
const [library, url] = process.argv.slice(2);
const print = body => console.log(body.toString().trim());
const twice = async get => {
  print(await get());
  print(await get());
};

({
  fetch: () => twice(async () => (await fetch(url)).text()),
  https: () => twice(() => new Promise(done => require("node:https").get(url, response => response.once("data", done)))),
  axios: () => twice(async () => (await require("axios").get(url)).data),
  crawlee: () => {
    const {HttpCrawler, log} = require("@crawlee/http");
    log.setLevel(log.LEVELS.WARNING);
    const options = {maxRequestRetries: 0, additionalMimeTypes: ["text/plain"], requestHandler: ({body}) => print(body)};
    return new HttpCrawler(options).run([url + "?1", url + "?2"]);
  },
  playwright: async () => {
    const browser = await require("playwright").chromium.launch({executablePath: process.env.CHROMIUM});
    const page = await browser.newPage();
    await twice(async () => (await page.goto(url)).text());
    await browser.close();
  },
})[library]();
