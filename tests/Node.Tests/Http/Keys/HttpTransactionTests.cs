using System.Net;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

[Trait("Category", "Slow")]
public sealed class HttpTransactionTests
{
    [Fact]
    public async Task Retry_at_any_node_should_return_the_original_result_and_invalid_input_should_change_nothing()
    {
        const string Then = """ "then":[{"op":"add","key":"s/n","by":2},{"op":"put","key64":"cy//","value64":"/g=="},{"op":"get","key64":"cy//"}]""";
        const string If = """ "if":[{"key":"s/other","exists":false},{"key":"s/n","exists":false}]""";
        await using var cluster = await TestCluster.StartAsync(nodes: 3, """akkakv.cluster { replicas = 3, expect = 3, consistency.strong = ["s/"] }""");
        using var http = new HttpClient();
        string[] invalid =
        [
            """ "If":[]""", """ "if":null""", """ "if":[],"if":[]""", """ "if":[{"key":"s/n"}]""", """ "if":[{"key":"s/n","exist":true}]""",
            """ "if":[{"key":"s/n","exists":false,"version":"1"}]""", """ "if":[{"key":"s/n","token":null}]""",
        ];
        foreach (var conditions in invalid) await PostAsync(0, conditions, HttpStatusCode.BadRequest);
        await PostAsync(0, If, HttpStatusCode.BadRequest, ("If-Match", "*"));

        var id = new WriteIdSource().NextStamp();
        for (var node = 0; node < 3; node++)
        {
            var results = (await PostAsync(node, If, HttpStatusCode.OK, ("X-AkkaKv-Write-Id", $"{id with { IsRetry = node > 0 }}"))).GetProperty("results");
            Assert.Equal(("2", "/g=="), (results[0].GetProperty("value").GetString(), results[2].GetProperty("value64").GetString()));
        }

        Assert.Equal(1, (await PostAsync(1, If, HttpStatusCode.PreconditionFailed)).GetProperty("condition").GetInt32());

        var expired = await PostAsync(0, If, HttpStatusCode.ServiceUnavailable, ("X-AkkaKv-Write-Id", $"{(id with { Number = id.Number - (600_000UL << 16) }).AsRetry()}"));
        Assert.EndsWith("read the keys instead of retrying.", expired.GetProperty("message").GetString(), StringComparison.Ordinal);
        await cluster.Http.PutAsync("/kv/s/n?timeout=30000", "text");
        var unfit = await PostAsync(0, """ "if":[]""", HttpStatusCode.Conflict);
        Assert.StartsWith("Cannot add to the key \"s/n\".", unfit.GetProperty("message").GetString(), StringComparison.Ordinal);

        foreach (var time in (string[])["2999-01-31T12:00:00.250Z", "2999-01-31T14:00:00.25+02:00"])
        {
            var read = (await PutAsync($""" "expiresAt":"{time}" """, HttpStatusCode.OK)).GetProperty("results")[1];
            Assert.Equal("2999-01-31T12:00:00.250Z", read.GetProperty("expiresAt").GetString());
        }

        await PutAsync(""" "expiresAt":"2999-01-31T12:00:00Z" """, HttpStatusCode.OK);
        await PutAsync(""" "expiresAt":"2999-01-31T12:00:00" """, HttpStatusCode.BadRequest);
        await PutAsync(""" "expiresAt":"2999-01-31T12:00:00Z","ttl":5 """, HttpStatusCode.BadRequest);

        Task<JsonElement> PutAsync(string expiry, HttpStatusCode expected) =>
            SendAsync(0, $$""" "then":[{"op":"put","key":"s/e","value":"v",{{expiry}}},{"op":"get","key":"s/e"}]""", expected);

        Task<JsonElement> PostAsync(int node, string conditions, HttpStatusCode expected, params (string Name, string Value)[] headers) =>
            SendAsync(node, $"{conditions},{Then}", expected, headers);

        async Task<JsonElement> SendAsync(int node, string members, HttpStatusCode expected, params (string Name, string Value)[] headers)
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, new Uri(cluster[node].Http.Address, "/kv:txn?timeout=30000"));
            request.Content = new StringContent($"{{{members}}}");
            foreach (var (name, value) in headers) request.Headers.Add(name, value);
            using var response = await http.SendAsync(request);
            var text = await response.Content.ReadAsStringAsync();
            Assert.True(response.StatusCode == expected, $"{members}: {text}");
            return JsonElement.Parse(text);
        }
    }
}
