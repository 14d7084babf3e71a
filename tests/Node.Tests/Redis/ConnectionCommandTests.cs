using System.Text;

namespace AkkaKv.Node.Tests;

[Collection(RedisCluster.Name)]
public sealed class ConnectionCommandTests(RedisCluster redis)
{
    private const string ExecAborted = "-EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command";

    [Theory]
    [InlineData("PING", "+PONG")]
    [InlineData("SET listener:a 1\r\nINCR listener:a\r\nGET listener:a", "+OK\r\n:2\r\n$1\r\n2")]
    [InlineData("ping \"a b\"", "$3\r\na b")]
    [InlineData("PING a b", "-ERR wrong number of arguments for 'ping' command")]
    [InlineData("ECHO", "-ERR wrong number of arguments for 'echo' command")]
    [InlineData("NOPE a \"b\\r\\n\"", "-ERR unknown command 'NOPE', with args beginning with: 'a' 'b  ' ")]
    [InlineData("SWAPDB 0 1", "-ERR The command 'swapdb' is not supported. A database is a key prefix, which cannot be swapped. Use MOVE or RENAME for single keys.")]
    [InlineData("PFADD k v", "-ERR The command 'pfadd' is not supported. AkkaKv has no HyperLogLogs. It stores strings, hashes, lists, sets, sorted sets and streams.")]
    [InlineData("EXEC now", ExecAborted)]
    [InlineData("MULTI\r\nSET listener:b 1\r\nEXEC now\r\nGET listener:b", $"+OK\r\n+QUEUED\r\n{ExecAborted}\r\n$-1")]
    [InlineData("WATCH listener:c\r\nEXEC now\r\nSET listener:c 1\r\nMULTI\r\nEXEC", $"+OK\r\n{ExecAborted}\r\n+OK\r\n+OK\r\n*0")]
    [InlineData("SELECT 15", "+OK")]
    [InlineData("SELECT 16", "-ERR DB index is out of range")]
    [InlineData("SELECT one", "-ERR value is not an integer or out of range")]
    [InlineData("HELLO 4", "-NOPROTO unsupported protocol version")]
    [InlineData("HELLO 3 AUTH ann", "-ERR Syntax error in HELLO option 'AUTH'")]
    [InlineData("HELLO 3 AUTH ann two words", "-ERR Syntax error in HELLO option '***'")]
    [InlineData("ACL WHOAMI", "$7\r\ndefault")]
    [InlineData("CLIENT GETNAME", "$-1")]
    [InlineData("CLIENT SETNAME \"a b\"", "-ERR Client names cannot contain spaces, newlines or special characters.")]
    [InlineData("CLIENT ID 1", "-ERR wrong number of arguments for 'client|id' command")]
    [InlineData("CLIENT MAINT_NOTIFICATIONS ON", "-ERR unknown subcommand 'MAINT_NOTIFICATIONS'. Try CLIENT HELP.")]
    [InlineData("CLIENT TRACKING ON", "-ERR The command 'client|tracking' is not supported. Try CLIENT HELP.")]
    [InlineData("CONFIG GET DATA* databases save", "*4\r\n$9\r\ndatabases\r\n$2\r\n16\r\n$4\r\nsave\r\n$0\r\n")]
    [InlineData("CONFIG GET nothing", "*0")]
    [InlineData("COMMAND INFO get nope", "*2\r\n*10\r\n$3\r\nget\r\n:2\r\n*1\r\n+readonly\r\n:1\r\n:1\r\n:1\r\n*0\r\n*0\r\n*0\r\n*0\r\n$-1")]
    [InlineData("COMMAND GETKEYS SET k v", "*1\r\n$1\r\nk")]
    [InlineData("COMMAND GETKEYS PING", "-ERR The command has no key arguments")]
    [InlineData("COMMAND LIST FILTERBY PATTERN ech?", "*1\r\n$4\r\necho")]
    [InlineData("INFO cluster nothing", "$30\r\n# Cluster\r\ncluster_enabled:0\r\n")]
    [InlineData("ROLE", "*3\r\n$6\r\nmaster\r\n:0\r\n*0")]
    [InlineData("WAIT 2 0", ":1")]
    [InlineData("WAITAOF 1 1 0", "*2\r\n:1\r\n:1")]
    [InlineData("WAIT 1 -1", "-ERR timeout is negative")]
    [InlineData("CLUSTER NODES", "-ERR This instance has cluster support disabled")]
    public async Task Command_should_get_its_reply(string command, string reply)
    {
        using var client = await redis.ConnectAsync();

        await client.SendRawAsync($"{command}\r\nQUIT\r\nPING\r\n");

        Assert.Equal($"{reply}\r\n+OK\r\n", await client.ReadToEndAsync());
    }

    [Theory]
    [InlineData("MULTI; SET {t}a 1; DBSIZE; EXEC", "no command on a whole database")]
    [InlineData("CONFIG SET notify-keyspace-events Ex", "AkkaKv has no keyspace notifications.")]
    [InlineData("config set maxmemory 0 Notify-Keyspace-Events K", "AkkaKv has no keyspace notifications.")]
    [InlineData("CONFIG SET maxmemory 0", "most Redis settings have no equivalent")]
    [InlineData("MULTI; PFADD l 1; GET; EXEC", "previous errors. The first was: The command 'pfadd' is not supported.")]
    public async Task Last_error_should_name_the_cause(string commands, string cause)
    {
        using var client = await redis.ConnectAsync();
        var reply = "";

        foreach (var command in commands.Split("; ")) reply = await client.TextAsync([.. command.Split(' ')]);

        Assert.Contains(cause, reply, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Hello_should_switch_the_protocol_until_the_connection_is_reset()
    {
        using var client = await redis.ConnectAsync();
        var id = (await client.CallAsync("CLIENT", "ID")).Number;

        Assert.Equal(
            $"Map [Bulk server, Bulk redis, Bulk version, Bulk 8.4.0, Bulk proto, Integer 3, Bulk id, Integer {id}, Bulk mode, "
            + "Bulk standalone, Bulk role, Bulk master, Bulk modules, Array []]",
            await client.TextAsync("HELLO", 3, "SETNAME", "worker"));
        await client.CallAsync("SELECT", 2);
        await client.CallAsync("CLIENT", "SETINFO", "lib-name", "mine");
        Assert.Matches($"^Verbatim id={id} .* name=worker .* db=2 .* resp=3 lib-name=mine ", await client.TextAsync("CLIENT", "INFO"));

        Assert.Equal("Status RESET", await client.TextAsync("RESET"));
        Assert.Matches($"^Bulk id={id} .* name= .* db=0 .* resp=2 [^\n]*\n$", await client.TextAsync("CLIENT", "LIST", "ID", id));
    }

    [Fact]
    public async Task Info_should_have_the_fields_that_client_libraries_read()
    {
        using var client = await redis.ConnectAsync();

        var lines = Encoding.UTF8.GetString((await client.CallAsync("INFO")).Bytes.Span).Split("\r\n");

        Assert.Subset(
            lines.ToHashSet(),
            new HashSet<string> { "redis_version:8.4.0", "redis_mode:standalone", "role:master", "loading:0", "maxmemory_policy:noeviction" });
        Assert.Single(lines, line => line.StartsWith("run_id:", StringComparison.Ordinal) && line.Length == 47);
    }

    [Fact]
    public async Task Command_should_describe_every_command()
    {
        using var client = await redis.ConnectAsync();

        var count = (await client.CallAsync("COMMAND", "COUNT")).Number;

        Assert.Equal(CommandTable.All.Count, count);
        Assert.Equal(count, (await client.CallAsync("COMMAND")).Items.Length);
        Assert.Equal(2 * count, (await client.CallAsync("COMMAND", "DOCS")).Items.Length);
        Assert.All(CommandTable.All, command => Assert.Null(UnsupportedCommands.ErrorFor(command.Name)));
    }
}
