// Opens $PAGE in the browser that $RECIPE launches, and prints how many images loaded.
const playwright = require("playwright");

const chromium = {
  launch: options => playwright.chromium.launch({
    ...options,
    executablePath: process.env.CHROMIUM,
    // Only loopback uses the proxy. Chromium's own requests bypass it and fail to resolve.
    args: ["--proxy-bypass-list=*;<-loopback>", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"],
  }),
};

(async () => {
  const browser = await eval(`(async () => ${process.env.RECIPE.trim().replace(/;$/, "")})()`);
  const page = await browser.newPage({ignoreHTTPSErrors: true});
  page.on("requestfailed", request => console.error(request.url(), request.failure().errorText));
  await page.goto(process.env.PAGE, {timeout: 120000});
  console.log(await page.evaluate(() => [...document.images].filter(image => image.naturalWidth > 0).length));
  await browser.close();
})();
