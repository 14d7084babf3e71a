using Microsoft.Data.Sqlite;

namespace AkkaKv.Cli.Tests;

public sealed class SqliteImportTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    private string Database => _folder["year=2026.db"];

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("UTF-8")]
    [InlineData("UTF-16le")]
    public async Task Import_should_preserve_text_and_blobs(string encoding)
    {
        Execute($"""
            pragma encoding = '{encoding}'; create table t (key text, value);
            insert into t values ('a', x'ff00'), ('b', 'é' || char(0, 65533)), ('c', '')
            """);
        await using var server = await FakeServer.OpenAsync();

        var run = await RunAsync(server, "--table", "t");

        Assert.Equal((ExitCode.Success, "Reading rows from SQLite.\n"), (run.ExitCode, run.Error));
        Assert.Equal([0xff, 0x00], server.Store["a"]);
        Assert.Equal("é\0\uFFFD"u8.ToArray(), server.Store["b"]);
        Assert.Empty(server.Store["c"]!);
    }

    [Fact]
    public async Task Resumable_import_should_sort_by_all_columns_of_a_composite_key()
    {
        Execute("create table t (a text, b integer, value text); insert into t values ('x', 3, null), ('x', 2, 'two'), ('x', 1, 'one')");
        await using var server = await FakeServer.OpenAsync();
        string[] options = ["--table", "t", "--key-template", "{a}/{b}", "--state", _folder["state"]];
        Assert.Equal(ExitCode.Failed, (await RunAsync(server, options)).ExitCode);
        Execute("update t set value = 'three' where b = 3");

        var resumed = await RunAsync(server, [.. options, "--resume"]);

        Assert.StartsWith("1 record acknowledged, 0 failed", resumed.Text, StringComparison.Ordinal);
        Assert.Equal(3, server.Store.Count);
        Assert.Equal("three"u8.ToArray(), server.Store["x/3"]);
    }

    [Fact]
    public async Task Import_should_reject_invalid_text_and_suggest_a_cast_that_preserves_it()
    {
        Execute("""
            create table t (key text, value text);
            insert into t values (cast(x'6be4' as text), '1'), (cast(x'6bf6' as text), '2'), ('a', cast(x'63e9' as text)), ('b', '3')
            """);
        await using var server = await FakeServer.OpenAsync();
        const string Key = "cast(\"key\" as blob) as \"key\"";
        const string Value = "cast(\"value\" as blob) as \"value\"";

        var refused = await RunAsync(server, "--table", "t");
        Assert.Equal((ExitCode.Failed, 1), (refused.ExitCode, server.Store.Count));
        Assert.Contains(Key, refused.Error, StringComparison.Ordinal);
        Assert.Contains(Value, refused.Error, StringComparison.Ordinal);

        var cast = await RunAsync(server, "--query", $"select {Key}, {Value} from t");
        Assert.Equal((ExitCode.Success, 4), (cast.ExitCode, server.Store.Count));
        Assert.Equal([0x63, 0xe9], server.Store["a"]);
    }

    [Theory]
    [InlineData("order", "order")]
    [InlineData("order", "main.order")]
    [InlineData("order", "\"order\"")]
    [InlineData("cart items", "cart items")]
    [InlineData("cache-v1.2", "cache-v1.2")]
    public async Task Import_should_quote_the_table_name(string table, string argument)
    {
        Execute($"""create table cart (key, value); create table "{table}" as select 'a' as key, '1' as value""");
        await using var server = await FakeServer.OpenAsync();

        var run = await RunAsync(server, "--table", argument, "--state", _folder["state"]);

        Assert.Equal((ExitCode.Success, "Reading rows from SQLite.\n"), (run.ExitCode, run.Error));
        Assert.Equal("1"u8.ToArray(), server.Store["a"]);
    }

    [Fact]
    public async Task Import_should_reject_invalid_json_in_a_json_column()
    {
        Execute("create table t (key text, data json); insert into t values ('c', 'plain text')");
        await using var server = await FakeServer.OpenAsync();

        Assert.Contains("not valid JSON", (await RunAsync(server, "--table", "t")).Error, StringComparison.Ordinal);
        Assert.Empty(server.Seen);
    }

    [Fact]
    public async Task Import_should_not_create_a_missing_database()
    {
        await using var server = await FakeServer.OpenAsync();

        var run = await CliRun.Of("import", "--sql", "Data Source=" + Database, "--table", "t", "--server", server.Address.ToString());

        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains("SQLite connection failed: ", run.Error, StringComparison.Ordinal);
        Assert.False(File.Exists(Database));
    }

    private Task<CliRun> RunAsync(FakeServer server, params string[] args) =>
        CliRun.Of(["import", "--sql", Database, .. args, "--server", server.Address.ToString()]);

    private void Execute(string sql)
    {
        using var connection = new SqliteConnection($"Data Source={Database};Pooling=False");
        connection.Open();
        using var command = connection.CreateCommand();
        command.CommandText = sql;
        command.ExecuteNonQuery();
    }
}
