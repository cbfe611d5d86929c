using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using OrleansKv.Api.Docs;

namespace OrleansKv.Api.Tests;

/// <summary>A small OpenAPI document as a page, tag by tag.</summary>
public sealed partial class DocsPageTests
{
    private const string Document = """
        {
          "info": {"title": "A & B", "description": "First.\n\nSecond."},
          "paths": {
            "/{key}": {
              "post": {
                "operationId": "change", "summary": "Change a key", "description": "Once, by `op`.",
                "parameters": [
                  {"$ref": "#/components/parameters/Key"},
                  {"name": "op", "in": "query", "required": true, "description": "What to do",
                   "schema": {"enum": ["add", "touch"]}},
                  {"name": "by", "in": "query", "description": "How much",
                   "schema": {"minimum": 1, "maximum": 9, "default": 3}},
                  {"name": "raw", "in": "query", "description": "Bytes", "schema": {"type": "boolean"}},
                  {"name": "If-None-Match", "in": "header", "description": "Only if absent",
                   "schema": {"const": "*", "type": "string"}}
                ],
                "requestBody": {
                  "content": {
                    "application/json": {"schema": {"$ref": "#/components/schemas/Body"}, "example": {"value": "<"}},
                    "text/plain": {"schema": {}}
                  }
                },
                "responses": {
                  "200": {"description": "Changed.", "content": {"a/b": {"schema": {}}}},
                  "404": {"$ref": "#/components/responses/Absent"}
                }
              }
            },
            "/": {
              "get": {"operationId": "root", "summary": "The start", "responses": {"200": {"description": "A page."}}}
            }
          },
          "components": {
            "parameters": {
              "Key": {"name": "key", "in": "path", "required": true, "description": "The key",
                      "schema": {"type": "string"}, "example": "a/b"}
            },
            "responses": {"Absent": {"description": "No such key."}},
            "schemas": {"Body": {"type": "object"}}
          }
        }
        """;

    private const string Page = """
        <!doctype html><html lang="en"><meta charset="utf-8">
        <meta name="viewport" content="width=device-width,initial-scale=1">
        <title>A &amp; B</title><style></style>
        <p><a href="ui">Back to the console</a></p>
        <h1>A &amp; B</h1><p>First.</p><p>Second.</p>
        <nav>
        <a href="#change"><b class="m">POST</b><code>/{key}</code></a>
        <a href="#root"><b class="m">GET</b><code>/</code></a>
        </nav>
        <h2 id="change"><b class="m">POST</b><code>/{key}</code></h2>
        <p>Change a key. Once, by <code>op</code>.</p>
        <pre>curl &#39;kv:3000/a/b?op=add&#39; -X POST \
          -H &#39;Content-Type: application/json&#39; \
          -d &#39;{&quot;value&quot;: &quot;&lt;&quot;}&#39;</pre>
        <dl>
        <dt><code>key</code> <small>path</small></dt><dd>The key <small>required; as a/b</small></dd>
        <dt><code>op</code> <small>query</small></dt><dd>What to do <small>required; add or touch</small></dd>
        <dt><code>by</code> <small>query</small></dt><dd>How much <small>1 to 9; default 3</small></dd>
        <dt><code>raw</code> <small>query</small></dt><dd>Bytes <small>true or false</small></dd>
        <dt><code>If-None-Match</code> <small>header</small></dt><dd>Only if absent <small>* only</small></dd>
        </dl>
        <p>Body: <code>application/json</code> <a href="#Body">Body</a>, <code>text/plain</code></p>
        <dl>
        <dt>200</dt><dd>Changed. <code>a/b</code></dd>
        <dt>404</dt><dd>No such key. </dd>
        </dl>
        <h2 id="root"><b class="m">GET</b><code>/</code></h2>
        <p>The start. </p>
        <pre>curl &#39;kv:3000/&#39;</pre>
        <dl><dt>200</dt><dd>A page. </dd></dl>
        <h1>Schemas</h1>
        <h2 id="Body">Body</h2><pre>{
          &quot;type&quot;: &quot;object&quot;
        }</pre>
        </html>
        """;

    [Fact]
    public void Everything_in_the_document_is_on_the_page()
    {
        var page = DocsPage.ForNode(DocsPage.Of(Encoding.UTF8.GetBytes(Document)), "kv:3000", hasTls: false);
        Assert.Equal(BetweenTags().Replace(Page, ""), BetweenTags().Replace(Style().Replace(page, "<style>"), ""));
    }

    [Fact]
    public void With_TLS_a_request_has_the_scheme_and_a_token() => Assert.Contains(
        "curl --cacert ca.crt -H \"Authorization: Bearer $TOKEN\" 'https://kv:3000/'",
        WebUtility.HtmlDecode(DocsPage.ForNode(DocsPage.Of(Encoding.UTF8.GetBytes(Document)), "kv:3000", true)));

    [GeneratedRegex("(?<=>)\n(?=<)|\n$")]
    private static partial Regex BetweenTags();

    [GeneratedRegex("<style>[^<]+")]
    private static partial Regex Style();
}
