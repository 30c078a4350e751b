// The rules for all JavaScript of the project. `./run lint` applies them from the top folder.
import js from "@eslint/js"
import globals from "globals"

export default [
    js.configs.recommended,
    {
        languageOptions: {globals: globals.browser},
        rules: {
            eqeqeq: "error",
            "max-len": ["error", {code: 120}],
            "max-lines": ["error", 400],
            "max-lines-per-function": ["error", 50],
            "no-shadow": "error",
            "no-var": "error",
            "prefer-const": "error",
        },
    },
    {ignores: ["js/src/**"], languageOptions: {globals: globals.node}},
]
