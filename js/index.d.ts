// The types name some of the browser, so a project for Node.js must load those too. `npm pack` generates types/.
/// <reference lib="dom" />
export * from "./types/index.js"
