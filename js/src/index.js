// The client of dunlin's HTTP gateway, for browsers and Node.js. docs/guides/javascript.md is its manual.
//
// The gateway serves all files of this folder as one module, /dunlin.js. It joins them in alphabetical order, and drops
// the lines that name another file. So each import is one line without `as`, top-level names are unique in the folder,
// and no file uses another one while it loads.
export {GatewayError, TokenNeeded} from "./errors.js"
export {Gateway} from "./gateway.js"
export {parseJson, toJson} from "./json.js"
export {pathOf} from "./paths.js"
export {useToken} from "./secret.js"

/** @typedef {import("./connection.js").ConnectionState} ConnectionState */
/** @typedef {import("./edits.js").Edit} Edit */
/** @typedef {import("./gateway.js").GatewayOptions} GatewayOptions */
/** @typedef {import("./paths.js").Operation} Operation */
/** @typedef {import("./requests.js").RequestOptions} RequestOptions */
/** @typedef {import("./shared_text.js").SharedText} SharedText */
/** @typedef {import("./shared_text.js").TextStatus} TextStatus */
/** @typedef {import("./shared_value.js").SharedValue} SharedValue */
