namespace AkkaKv.Node.Tests;

[Collection(RedisCluster.Name)]
public sealed class InspectionCommandsTests(RedisCluster cluster)
{
    [Fact]
    public Task Encoding_and_size_should_describe_the_value() => CheckAsync("""
        OBJECT ENCODING inspect:s => nil
        MEMORY USAGE inspect:s => nil
        SET inspect:s -12 => OK
        OBJECT ENCODING inspect:s => "int"
        MEMORY USAGE inspect:s SAMPLES 0 => 12
        APPEND inspect:s x => 4
        OBJECT ENCODING inspect:s => "embstr"
        SETRANGE inspect:s 44 x => 45
        OBJECT ENCODING inspect:s => "raw"
        OBJECT REFCOUNT inspect:s => 1
        HSET inspect:h a 1 => 1
        OBJECT ENCODING inspect:h => "listpack"
        HINCRBYFLOAT inspect:h a 1e70 => "1...
        MULTI => OK
        OBJECT ENCODING inspect:h => QUEUED
        EXEC => ["hashtable"]
        """);

    [Fact]
    public Task Other_subcommands_should_be_explained() => CheckAsync("""
        OBJECT HELP => [OBJECT supports these subcommands:...
        OBJECT ENCODING => -ERR wrong number of arguments for 'object|encoding' command
        OBJECT size k => -ERR unknown subcommand 'size'. Try OBJECT HELP.
        OBJECT IDLETIME k => -ERR The command 'object|idletime' is not supported...
        MEMORY STATS => -ERR The command 'memory|stats' is not supported...
        MEMORY USAGE k SAMPLES -1 => -ERR syntax error
        COMMAND GETKEYS OBJECT ENCODING k => ["k"]
        COMMAND GETKEYS OBJECT HELP => -ERR Invalid number of arguments specified for command
        HEXPIRE k 10 FIELDS 1 a => -ERR The command 'hexpire' is not supported. A hash expires as a whole...
        """);

    private async Task CheckAsync(string script)
    {
        using var client = await cluster.ConnectAsync();
        await client.CheckAsync(script);
    }
}
