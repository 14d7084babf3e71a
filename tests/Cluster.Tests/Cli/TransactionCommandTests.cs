using System.Text;
using System.Text.Json;
using AkkaKv.Cluster.Tests;

namespace AkkaKv.Cli.Tests;

[Collection(RedisNodes.Name)]
[Trait("Category", "Slow")]
public sealed class TransactionCommandTests(RedisNodes nodes)
{
    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    public async Task Txn_should_read_a_file_with_a_byte_order_mark_and_name_a_failed_condition(string encoding)
    {
        using var folder = new TemporaryFolder();
        var key = $"redis/0/txn:{encoding}";
        await File.WriteAllTextAsync(folder["txn.json"], $$"""
            {"if":[{"key":"redis/0/txn:absent","exists":false},{"key":"{{key}}","exists":false}],"then":[{"op":"put","key":"{{key}}","value":"Zoë"}]}
            """, Encoding.GetEncoding(encoding));

        await nodes.Cluster.JsonAsync("txn", folder["txn.json"]);
        var again = await nodes.Cluster.RunAsync("txn", folder["txn.json"], "--json");

        Assert.Equal("Zoë", await nodes.Cluster.Client.GetValueAsync<string>(key));
        Assert.Equal((ExitCode.ConditionFailed, 1), (again.ExitCode, JsonElement.Parse(again.Error).GetProperty("condition").GetInt32()));
    }
}
