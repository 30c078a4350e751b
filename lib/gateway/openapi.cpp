// The OpenAPI description of the gateway. It is the same for all programs, so it does not describe their types.
#include "pages.hpp"

namespace dunlin::web {

namespace {
constexpr std::string_view description = R"json({
"openapi":"3.0.3",
"info":{"title":"dunlin gateway","version":"1",
"description":"Reads, changes and watches the objects of a dunlin node."},
"servers":[{"url":"/"}],
"security":[{},{"token":[]}],
"tags":[{"name":"objects","description":"Objects, and the names under which they are found"},
{"name":"monitoring","description":"Figures and health of the node"}],
"paths":{
"/metrics":{"get":{"tags":["monitoring"],"operationId":"readMetrics","summary":"The figures of the node, for Prometheus",
"responses":{"200":{"description":"The text format of Prometheus","content":{"text/plain":{"schema":{"type":"string"}}}},
"4XX":{"$ref":"#/components/responses/Problem"}}}},
"/livez":{"get":{"tags":["monitoring"],"operationId":"isLive","summary":"Whether the node runs and needs no restart","security":[],
"responses":{"200":{"description":"It runs"},"503":{"$ref":"#/components/responses/Problem"}}}},
"/readyz":{"get":{"tags":["monitoring"],"operationId":"isReady","summary":"Whether the node is ready for requests","security":[],
"responses":{"200":{"description":"It is ready"},"503":{"$ref":"#/components/responses/Problem"}}}},
"/v1":{"get":{"tags":["objects"],"operationId":"listSpaces","summary":"The names of all spaces",
"description":"With `Upgrade: websocket`, this opens a connection for many watches.",
"responses":{"200":{"description":"The names","content":{"application/json":{"schema":{"$ref":"#/components/schemas/Spaces"}}}},
"4XX":{"$ref":"#/components/responses/Problem"}}}},
"/v1/{space}":{"parameters":[{"$ref":"#/components/parameters/space"}],
"get":{"tags":["objects"],"operationId":"listTypes","summary":"The names of the types in a space",
"responses":{"200":{"description":"The names","content":{"application/json":{"schema":{"$ref":"#/components/schemas/Types"}}}},
"4XX":{"$ref":"#/components/responses/Problem"}}}},
"/v1/{space}/{type}":{"parameters":[{"$ref":"#/components/parameters/space"},{"$ref":"#/components/parameters/type"}],
"get":{"tags":["objects"],"operationId":"listKeys","summary":"A page of the keys of a type",
"parameters":[{"$ref":"#/components/parameters/reach"},{"$ref":"#/components/parameters/changeTokens"},{"$ref":"#/components/parameters/deadline"},
{"name":"after","in":"query","description":"With `order`: the row behind which the page begins, from `next` of the page before","schema":{"type":"string"}},
{"name":"listed","in":"query","allowEmptyValue":true,"description":"With `watch`: report when all objects were listed","schema":{"type":"string","enum":[""]}},
{"name":"limit","in":"query","description":"How many keys at most","schema":{"type":"integer","minimum":1,"maximum":1000,"default":100}},
{"name":"cursor","in":"query","description":"Where the page begins: from `next` of the page before","schema":{"type":"integer","format":"int64","minimum":0}},
{"name":"order","in":"query","description":"A field that the program allows: the answer has rows in its order, and not keys","schema":{"type":"string"}},
{"name":"descending","in":"query","allowEmptyValue":true,"description":"With `order`: the greatest value first","schema":{"type":"string","enum":[""]}},
{"name":"from","in":"query","description":"With `order`: the least value","schema":{"type":"string"}},
{"name":"to","in":"query","description":"With `order`: the greatest value","schema":{"type":"string"}},
{"$ref":"#/components/parameters/watch"}],
"responses":{"200":{"description":"The keys, or the rows. With `watch`: each object, and then each that has changed","content":{
"application/json":{"schema":{"oneOf":[{"$ref":"#/components/schemas/Keys"},{"$ref":"#/components/schemas/Rows"}]}},
"text/event-stream":{"schema":{"type":"string"}}}},
"304":{"description":"`If-None-Match` matches"},
"4XX":{"$ref":"#/components/responses/Problem"},"5XX":{"$ref":"#/components/responses/Problem"}}}},
"/v1/{space}/{type}/{key}":{"parameters":[{"$ref":"#/components/parameters/space"},{"$ref":"#/components/parameters/type"},
{"$ref":"#/components/parameters/key"}],
"get":{"tags":["objects"],"operationId":"readObject","summary":"An object, or one text in it",
"parameters":[{"$ref":"#/components/parameters/watch"},{"$ref":"#/components/parameters/text"},{"$ref":"#/components/parameters/since"},{"$ref":"#/components/parameters/unit"},
{"$ref":"#/components/parameters/reach"},{"$ref":"#/components/parameters/changeTokens"},{"$ref":"#/components/parameters/deadline"},{"$ref":"#/components/parameters/ifMatch"},{"$ref":"#/components/parameters/ifNoneMatch"}],
"responses":{"200":{"description":"The object, or with `text` that text. With `watch`: its state now, and after each change","content":{
"application/json":{"schema":{"anyOf":[{"$ref":"#/components/schemas/Text"},{"$ref":"#/components/schemas/TextEdits"},{"$ref":"#/components/schemas/Object"}]}},
"text/event-stream":{"schema":{"type":"string"}}}},
"304":{"description":"`If-None-Match` matches"},
"4XX":{"$ref":"#/components/responses/Problem"},"5XX":{"$ref":"#/components/responses/Problem"}}},
"patch":{"tags":["objects"],"operationId":"changeObject","summary":"Changes an object, and creates it if it does not exist",
"description":"Several operations are made together, or not at all. With `text`, the body is an edit of that text.",
"parameters":[{"$ref":"#/components/parameters/text"},{"$ref":"#/components/parameters/copies"},{"$ref":"#/components/parameters/deadline"},{"$ref":"#/components/parameters/wait"},
{"$ref":"#/components/parameters/idempotencyKey"},{"$ref":"#/components/parameters/reach"},{"$ref":"#/components/parameters/changeTokens"},{"$ref":"#/components/parameters/ifMatch"},{"$ref":"#/components/parameters/ifNoneMatch"},
{"name":"Prefer","in":"header","description":"`return=minimal`: the answer has no body. `repeat=current`: a repeated request gets the object as it is then","schema":{"type":"string"}}],
"requestBody":{"required":true,"content":{"application/json":{"schema":{"oneOf":[{"$ref":"#/components/schemas/Operation"},
{"type":"array","maxItems":1000,"items":{"$ref":"#/components/schemas/Operation"}},
{"$ref":"#/components/schemas/TextEdit"}]}}}},
"responses":{"200":{"description":"The object after the change. After an edit: the version that its author sees now","content":{
"application/json":{"schema":{"anyOf":[{"$ref":"#/components/schemas/TextVersion"},{"$ref":"#/components/schemas/Object"}]}}}},
"204":{"description":"The change was made"},
"4XX":{"$ref":"#/components/responses/Problem"},"5XX":{"$ref":"#/components/responses/Problem"}}},
"delete":{"tags":["objects"],"operationId":"eraseObject","summary":"Erases an object",
"parameters":[{"$ref":"#/components/parameters/copies"},{"$ref":"#/components/parameters/deadline"},{"$ref":"#/components/parameters/wait"},
{"$ref":"#/components/parameters/idempotencyKey"},{"$ref":"#/components/parameters/reach"},{"$ref":"#/components/parameters/changeTokens"},{"$ref":"#/components/parameters/ifMatch"},{"$ref":"#/components/parameters/ifNoneMatch"}],
"responses":{"204":{"description":"The object does not exist any more"},
"4XX":{"$ref":"#/components/responses/Problem"},"5XX":{"$ref":"#/components/responses/Problem"}}}},
"/openapi.json":{"get":{"tags":["objects"],"operationId":"describe","summary":"This description",
"responses":{"200":{"description":"OpenAPI 3.0","content":{"application/json":{"schema":{"type":"object"}}}},
"4XX":{"$ref":"#/components/responses/Problem"}}}}
},
"components":{
"securitySchemes":{"token":{"type":"http","scheme":"bearer","description":"Needed if the gateway has tokens. A token can be read-only."}},
"parameters":{
"space":{"name":"space","in":"path","required":true,"schema":{"type":"string"},"example":"main"},
"type":{"name":"type","in":"path","required":true,"schema":{"type":"string"},"example":"page"},
"key":{"name":"key","in":"path","required":true,"description":"A slash is written as %2F","schema":{"type":"string"},"example":"home"},
"watch":{"name":"watch","in":"query","allowEmptyValue":true,"description":"Go on with server-sent events","schema":{"type":"string","enum":[""]}},
"text":{"name":"text","in":"query","description":"The path of a text in the object, such as `body` or `chapters/3/body`","schema":{"type":"string"}},
"copies":{"name":"copies","in":"query","description":"Answer when so many nodes have saved the change","schema":{"type":"integer","minimum":1,"maximum":1000}},
"deadline":{"name":"deadline","in":"query","description":"How long to wait for `copies`, for a token or for a version, in milliseconds","schema":{"type":"integer","minimum":1,"maximum":600000,"default":10000}},
"wait":{"name":"wait","in":"query","description":"`no`: answer before the change is saved","schema":{"type":"string","enum":["no"]}},
"since":{"name":"since","in":"query","allowEmptyValue":true,"description":"With `text`: send only the edits since this version. Empty: since an empty text","schema":{"type":"string"}},
"unit":{"name":"unit","in":"query","description":"With `text`: what positions count","schema":{"type":"string","enum":["utf16","code_point"]}},
"reach":{"name":"reach","in":"query","description":"The same as the header `Dunlin-Token`","schema":{"type":"string"}},
"changeTokens":{"name":"Dunlin-Token","in":"header","description":"Wait for these changes first: the values of this header in earlier answers, separated by commas","schema":{"type":"string"}},
"ifMatch":{"name":"If-Match","in":"header","description":"Go on only if the object has one of these ETags at this node","schema":{"type":"string"}},
"ifNoneMatch":{"name":"If-None-Match","in":"header","description":"Go on only if the object has none of these ETags at this node","schema":{"type":"string"}},
"idempotencyKey":{"name":"Idempotency-Key","in":"header","description":"A new random text for each request. A client that repeats the request with the same key gets the first answer again","schema":{"type":"string","minLength":1}}},
"schemas":{
"Spaces":{"type":"object","required":["spaces"],"properties":{"spaces":{"type":"array","items":{"type":"string"}}}},
"Types":{"type":"object","required":["types"],"properties":{"types":{"type":"array","items":{"type":"string"}}}},
"Keys":{"type":"object","required":["keys","next"],"properties":{"keys":{"type":"array","items":{"type":"string"}},
"next":{"type":"string","nullable":true,"description":"The target of the next page; null after the last one"}}},
"Rows":{"type":"object","required":["rows","total","next"],"properties":{"rows":{"type":"array","items":{"type":"object","required":["key","value"],
"properties":{"key":{"type":"string"},"value":{"description":"The field by which the rows are ordered"}}}},
"total":{"type":"integer","description":"How many rows all pages have"},"next":{"type":"string","nullable":true}}},
"Object":{"type":"object","description":"The fields of the type, by name","additionalProperties":true,"example":{"title":"Home","visits":2}},
"Text":{"type":"object","required":["text","version"],"properties":{"text":{"type":"string"},
"version":{"type":"string","description":"For the next edit"}},"example":{"text":"Milk","version":"AAQBm3Kx0fQ2"}},
"TextEdits":{"type":"object","required":["since","edits","version"],"properties":{"since":{"type":"string"},"version":{"type":"string"},
"edits":{"type":"array","description":"Apply them in this order. They count units of UTF-16","items":{"type":"object","required":["at","erase","insert"],
"properties":{"at":{"type":"integer"},"erase":{"type":"integer"},"insert":{"type":"string"}}}}}},
"TextEdit":{"type":"object","required":["version","at","erase","insert"],"additionalProperties":false,"properties":{
"version":{"type":"string","description":"The version that the edit was made on"},
"at":{"type":"integer","minimum":0,"description":"In units of UTF-16, as JavaScript counts"},
"erase":{"type":"integer","minimum":0,"description":"How many units to erase there"},
"insert":{"type":"string"}},"example":{"version":"AAQBm3Kx0fQ2","at":4,"erase":0,"insert":", eggs"}},
"TextVersion":{"type":"object","required":["version"],"properties":{"version":{"type":"string"}}},
"Operation":{"type":"object","required":["op","path"],"properties":{
"op":{"type":"string","description":"What the type of the field can do: add, set, insert, erase and others","example":"add"},
"path":{"type":"string","description":"A JSON Pointer to the field","example":"/visits"},
"value":{"description":"The argument, if the operation has one","example":1}}},
"Problem":{"type":"object","required":["title","status","detail"],"properties":{
"type":{"type":"string"},"title":{"type":"string"},"status":{"type":"integer"},
"code":{"type":"string","description":"The name of the error in dunlin, which never changes"},
"detail":{"type":"string","description":"What to do"}}}},
"responses":{"Problem":{"description":"An error (RFC 9457)","content":{"application/problem+json":{"schema":{"$ref":"#/components/schemas/Problem"}}}}}
}}
)json";
} // namespace

page openapi_page() {
    return {"/openapi.json", false, [](response& a) { a.body = description; }};
}

} // namespace dunlin::web
