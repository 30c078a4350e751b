// Patches: applies the operations of RFC 6902 that the gateway sends.

/** @typedef {{op: "add" | "remove" | "replace", path: string, value?: unknown}} PatchOperation */

/**
 * Changes `state`, and returns the result. Keys such as "__proto__" come from users, and are ordinary keys.
 * @param {any} state
 * @param {PatchOperation[]} patch
 * @returns {any}
 */
export function patched(state, patch) {
    const root = {"": state}
    for (const {op, path, value} of patch) {
        const names = path.split("/").map((name) => name.replaceAll("~1", "/").replaceAll("~0", "~"))
        const last = /** @type {string} */ (names.pop())
        /** @type {any} */
        const parent = names.reduce((at, name) => Object.getOwnPropertyDescriptor(at, name)?.value, root)
        const inserted = op === "remove" ? [] : [value]
        if (Array.isArray(parent)) parent.splice(Number(last), op === "add" ? 0 : 1, ...inserted)
        else if (op === "remove") delete parent[last]
        else Object.defineProperty(parent, last, {value, writable: true, enumerable: true, configurable: true})
    }
    return root[""]
}
