// Children: lists the objects that refer to one object, with a table for each field that may do so.
import {el, numberText, setText} from "./dom.js"
import {formFields, newKey, rightsFor} from "./form.js"
import {ObjectTable} from "./object_table.js"
import {childModel, queryReferrers} from "./referrers.js"
import {asListing} from "./search.js"
import {createLink, tableLink} from "./setup.js"

/** @import {Model} from "./model.js" */
/** @import {Referrer} from "./referrers.js" */

const rowsMost = 10

/** @type {(parent: Model, key: string, by: Referrer) => HTMLElement} */
export function childrenSection(parent, key, by) {
    const {type, field} = by, space = parent.setup.spaceOf(type, parent.space), count = el("span", {class: "quiet"})
    const all = el("a", {href: tableLink(space, type, [[`where.${field}`, key]])}, `${type}.${field}`)
    const head = el("div", {class: "heading"}, el("h2", {}, all), count)
    const section = el("section", {class: "children", "data-key": `${type}.${field}`}, head)
    async function fill() {
        const shared = await childModel(parent, by)
        if (!shared) return section.remove()
        const child = shared.copy(), ask = (parameters) => queryReferrers(child, field, [key], parameters)
        const {keys, objects, next} = asListing(await ask(`objects&total=false&limit=${rowsMost}`))
        await child.readDefaults(keys)
        const table = new ObjectTable(child, {without: field})
        table.show(keys, objects)
        if (keys.length) section.append(table.element)
        const total = next ? ` of ${numberText((await ask("count")).count)}` : ""
        setText(count, (keys.length || "none") + total)
        if (formFields(child, await rightsFor(child, newKey(child))).includes(child.field(field)))
            head.append(el("a", {class: "button", href: createLink(space, type, [[field, key]])}, `Add ${type}`))
    }
    fill().catch((error) => setText(count, `Not listed. ${error.message}`))
    return section
}
