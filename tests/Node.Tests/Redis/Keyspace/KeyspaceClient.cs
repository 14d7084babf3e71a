using System.Text;

namespace AkkaKv.Node.Tests;

internal static class KeyspaceClient
{
    public static string[] Names(string prefix, int count) => [.. Enumerable.Range(0, count).Select(number => $"{prefix}{number:D5}")];

    /// <summary>Connects to a database and empties it.</summary>
    public static async Task<RespClient> OpenEmptyAsync(this TestNode node, int database)
    {
        var client = await node.OpenAsync(database);
        Assert.Equal("Status OK", await client.TextAsync("FLUSHDB"));
        return client;
    }

    public static async Task<RespClient> OpenAsync(this TestNode node, int database)
    {
        var client = await node.ConnectRedisAsync();
        Assert.Equal("Status OK", await client.TextAsync("SELECT", database));
        return client;
    }

    public static async Task SetAllAsync(this RespClient client, params string[] keys)
    {
        await client.SendRawAsync([.. keys.SelectMany(key => RespClient.Encode("SET", key, "v"))]);
        Assert.All(await client.ReadAsync(keys.Length), reply => Assert.Equal("Status OK", reply.ToString()));
    }

    public static async Task<(string Cursor, string[] Keys)> ScanAsync(this RespClient client, string cursor, params object[] options)
    {
        var reply = await client.CallAsync(["SCAN", cursor, .. options]);
        Assert.False(reply.IsError, reply.ToString());
        return (Encoding.UTF8.GetString(reply.Items[0].Bytes.Span), Texts(reply.Items[1]));
    }

    public static async Task<List<string>> ScanAllAsync(this RespClient client, params object[] options)
    {
        List<string> all = [];
        var cursor = "0";
        do
        {
            (cursor, var keys) = await client.ScanAsync(cursor, options);
            all.AddRange(keys);
        }
        while (cursor != "0");
        return all;
    }

    public static string[] Texts(RespValue array) => [.. array.Items.ToArray().Select(item => Encoding.UTF8.GetString(item.Bytes.Span))];
}
