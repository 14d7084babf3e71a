using System.Globalization;
using System.Text;
using Npgsql;

namespace AkkaKv.Cli.Tests;

[Soak("tools")]
public sealed class SqlImportTests : IClassFixture<PostgresServer>, IDisposable
{
    private const string Detected = "Reading rows from PostgreSQL.\n";

    private readonly PostgresServer _postgres;
    private readonly TemporaryFolder _folder = new();

    public SqlImportTests(PostgresServer postgres) => _postgres = postgres;

    public void Dispose() => _folder.Dispose();

    [PostgresFact]
    public async Task Import_should_take_the_rows_of_a_query_with_their_expiry_and_content_type()
    {
        await using var server = await FakeServer.OpenAsync();

        var run = await RunAsync(server, _postgres.Url, "--query", """
            select 'a' as key, 'Zoë' as value, 'text/x-test' as content_type, now() + interval '1 hour' as expires_at
            union all select 'b', '', null, 'infinity'
            union all select 'gone', 'x', null, now() - interval '1 hour'
            """);

        Assert.Equal((ExitCode.Success, Detected + "Skipped 1 expired record.\n"), (run.ExitCode, run.Error));
        Assert.Equal(["a=Zoë", "b="], RecordsOf(server));
        Assert.Equal("text/x-test", server.Store.ContentTypeOf("a"));
        Assert.InRange(decimal.Parse(server.Seen.First(seen => seen.Key is [(byte)'a']).Parameter("ttl")!, CultureInfo.InvariantCulture), 3000, 3600);
        Assert.Null(server.Seen.First(seen => seen.Key is [(byte)'b']).Parameter("ttl"));
    }

    [PostgresFact]
    public async Task Import_should_make_a_json_object_of_the_columns_of_a_table()
    {
        await ExecuteAsync("""
            create table people (
              id int primary key, name text, born date, height numeric(5, 2), tags text[], about jsonb, photo bytea, member bool, seen timestamptz);
            insert into people values (7, 'Ann "A"', '1990-02-03', 1.70, '{a,b}', '{"x": [1]}', '\xff00', true, '2026-01-31 12:00:00.5+00');
            insert into people (id) values (8)
            """);
        await using var server = await FakeServer.OpenAsync();

        var run = await RunAsync(server, _postgres.ConnectionString, "--table", "people", "--key", "id");

        Assert.Equal((ExitCode.Success, Detected), (run.ExitCode, run.Error));
        Assert.Equal(
            [
                """7={"id":7,"name":"Ann \"A\"","born":"1990-02-03","height":1.70,"tags":["a","b"],"about":{"x": [1]},"photo":"/wA=","member":true,"seen":"2026-01-31T12:00:00.5Z"}""",
                """8={"id":8,"name":null,"born":null,"height":null,"tags":null,"about":null,"photo":null,"member":null,"seen":null}""",
            ],
            RecordsOf(server));
        Assert.Equal("application/json", server.Store.ContentTypeOf("7"));
    }

    [PostgresTheory]
    [InlineData("array[[1,2],[3,null]]", "[[1,2],[3,null]]")]
    [InlineData("""array['NULL', null, '', 'a,"}\']""", """["NULL",null,"","a,\"}\\"]""")]
    [InlineData("'[0:1]={1,2}'::int[]", "[0:1]={1,2}")]
    [InlineData("'{}'::int[]", "[]")]
    [InlineData("array['[1]'::jsonb]", "[[1]]")]
    [InlineData("array['NaN'::numeric, 1.50]", """["NaN",1.50]""")]
    [InlineData("array['-infinity'::float8, 0.1]", """["-Infinity",0.1]""")]
    [InlineData("array[box '1,1,0,0', box '2,2,0,0']", """["(1,1),(0,0)","(2,2),(0,0)"]""")]
    [InlineData("0.1234567890123456789012345678901234567", "0.1234567890123456789012345678901234567")]
    [InlineData("0.1::float8 + 0.2", "0.30000000000000004")]
    [InlineData("'-1234.50'::money", "-1234.50")]
    [InlineData("'abc'::bytea", "abc")]
    [InlineData("inet '10.1.2.3/24'", "10.1.2.3/24")]
    [InlineData("timetz '12:30+02'", "12:30:00+02")]
    [InlineData("time '12:30'", "12:30:00.0000000")]
    [InlineData("time '24:00'", "24:00:00")]
    [InlineData("date '0044-03-15 BC'", "0044-03-15 BC")]
    [InlineData("timestamp 'infinity'", "infinity")]
    [InlineData("timestamp '2026-01-31 12:00'", "2026-01-31T12:00:00")]
    [InlineData("timestamptz '2026-01-31 12:00Z'", "2026-01-31T12:00:00Z")]
    [InlineData("interval '1 day 2 hours'", "1.02:00:00")]
    [InlineData("interval '-1.5 seconds'", "-00:00:01.5000000")]
    [InlineData("interval '1 month'", "1 mon")]
    [InlineData("point(1, 2)", "(1,2)")]
    public async Task Import_should_preserve_values_regardless_of_session_settings(string expression, string expected)
    {
        await using var server = await FakeServer.OpenAsync();
        var options = Uri.EscapeDataString("-c datestyle=German -c timezone=Asia/Kolkata -c bytea_output=escape -c extra_float_digits=0");

        var run = await RunAsync(server, $"{_postgres.Url}?options={options}", "--query", $"select 'a' as key, {expression} as value");

        Assert.Equal((ExitCode.Success, Detected), (run.ExitCode, run.Error));
        Assert.Equal(["a=" + expected], RecordsOf(server));
    }

    [PostgresFact]
    public async Task Import_should_find_tables_with_reserved_or_mixed_case_names()
    {
        await ExecuteAsync("""
            create table "user" as select 'a' as key, 1 as value;
            create schema "Shop"; create table "Shop"."Orders" as select 'b' as key, 2 as value;
            create table folded as select 'c' as key, 3 as value
            """);
        await using var server = await FakeServer.OpenAsync();

        foreach (var table in new[] { "user", "Shop.Orders", "Folded" })
            Assert.Equal(Detected, (await RunAsync(server, _postgres.Url, "--table", table)).Error);

        Assert.Equal(["a=1", "b=2", "c=3"], RecordsOf(server));
    }

    [PostgresFact]
    public async Task Import_should_apply_libpq_parameters()
    {
        await using var server = await FakeServer.OpenAsync();
        const string Query = "select 'a' as key, current_setting('application_name') as value";
        const string Parameters = "?application_name=move&connect_timeout=60&channel_binding=prefer&target_session_attrs=any";

        var plain = await RunAsync(server, _postgres.Url + Parameters + "&require_auth=scram-sha-256", "--query", Query);
        var verified = await RunAsync(server, _postgres.Url + "?sslmode=verify-full", "--query", Query);

        Assert.Equal(Detected, plain.Error);
        Assert.Equal(["a=move"], RecordsOf(server));
        Assert.Contains("PostgreSQL connection failed: SSL", verified.Error, StringComparison.Ordinal);
    }

    [PostgresFact]
    public async Task Import_should_resume_a_table_after_the_rows_that_were_acknowledged()
    {
        await ExecuteAsync("create table numbers (key text, value int)");
        await ExecuteAsync("insert into numbers select 'k' || n, n from generate_series(1, 1000) n order by random()");
        await using var server = await FakeServer.OpenAsync();
        using var stop = new StopSignals();
        server.Script = (_, _) =>
        {
            if (server.Seen.Count == 300)
                stop.Request();
            return Task.FromResult(false);
        };
        string[] args = ["import", "--sql", _postgres.Url, "--table", "numbers", "--state", _folder["state"], "--server", server.Address.ToString()];

        var first = await CliRun.In(new() { Stop = stop }, args);
        var done = new ImportState(_folder["state"]).Load()!.Value;
        server.Seen.Clear();
        await ExecuteAsync("update numbers set value = value where key like '%7'");
        var second = await CliRun.Of([.. args, "--resume", "--json"]);

        Assert.Equal((ExitCode.Interrupted, ExitCode.Success), (first.ExitCode, second.ExitCode));
        Assert.InRange(done.Lines, 1, 999);
        Assert.Equal(1000 - done.Lines, second.Json.GetProperty("acknowledged").GetInt64());
        Assert.Equal(1000, server.Store.Count);
    }

    [PostgresFact]
    public async Task Import_should_not_resume_a_query_whose_rows_come_in_another_order()
    {
        await using var server = await FakeServer.OpenAsync();
        const string Rows = "select n as key, case when n = 50 then null else 'x' end as value from generate_series(1, 60) n order by n";
        string[] args = ["--state", _folder["state"]];

        var first = await RunAsync(server, _postgres.Url, ["--query", Rows, .. args]);
        var second = await RunAsync(server, _postgres.Url, ["--query", Rows + " desc", .. args, "--resume"]);

        Assert.Contains("row 50: \"value\" is null", first.Error, StringComparison.Ordinal);
        Assert.Contains("The source has changed", second.Error, StringComparison.Ordinal);
        Assert.Contains("add ORDER BY", second.Error, StringComparison.Ordinal);
    }

    [PostgresFact]
    public async Task Import_should_stop_in_the_middle_of_a_large_result_without_reading_the_rest()
    {
        await using var server = await FakeServer.OpenAsync();
        using var stop = new StopSignals();
        server.Script = (_, _) =>
        {
            stop.Request();
            return Task.FromResult(false);
        };

        // The server generates rows on demand. Reading all of them would take hours.
        var run = await CliRun.In(
            new() { Stop = stop }, "import", "--sql", _postgres.Url, "--query", "select generate_series(1, 1000000000) as key, repeat('x', 100000) as value",
            "--server", server.Address.ToString());

        Assert.Equal(ExitCode.Interrupted, run.ExitCode);
    }

    [PostgresTheory]
    [InlineData("--query", "select 1 as id, 2 as name", "The columns cannot be imported: \"key\" or \"key64\" is missing")]
    [InlineData("--query", "select 1 as key, 2 as value, 3 as price", "The columns cannot be imported: unknown field 'price'")]
    [InlineData("--query", "select nonsense", "PostgreSQL rejected the query: 42703: column \"nonsense\" does not exist")]
    [InlineData("--table", "nobody", "PostgreSQL rejected the query: 42P01: relation \"nobody\" does not exist")]
    public async Task Import_should_say_what_is_wrong_with_a_query(string option, string text, string reason)
    {
        await using var server = await FakeServer.OpenAsync();

        var run = await RunAsync(server, _postgres.Url, option, text);

        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains(reason, run.Error, StringComparison.Ordinal);
        Assert.Empty(server.Seen);
    }

    [PostgresFact]
    public async Task Import_should_never_print_a_password()
    {
        await using var server = await FakeServer.OpenAsync();
        string[] addresses =
        [
            _postgres.Url.Replace("tester", "nobody", StringComparison.Ordinal),
            _postgres.Url.Replace(":postgres", "", StringComparison.Ordinal) + "?p@ss=1",
            "postgres://tester:p@ss;w'ord@:x/",
            $"Host=127.0.0.1;Port={_postgres.Port};Password=p@ss;w'ord=100%",
            $"Server=127.0.0.1,{_postgres.Port};Password=p@ss;w'ord=100%",
            "Data Source=x;Password=p@ss;w'ord=100%",
            $"Host=127.0.0.1;Port={_postgres.Port};Username=tester Password=p@ss",
            $"host=127.0.0.1 port={_postgres.Port} user=tester password=p@ss",
            "p@ss;w'ord",
        ];

        foreach (var address in addresses)
        {
            var run = await RunAsync(server, address, "--table", "x");
            Assert.NotEqual(ExitCode.Success, run.ExitCode);
            Assert.DoesNotContain("p@ss", run.Error, StringComparison.Ordinal);
            Assert.DoesNotContain("w'ord", run.Error, StringComparison.Ordinal);
            Assert.DoesNotContain("a bug", run.Error, StringComparison.Ordinal);
        }

        Assert.DoesNotContain("p@ss", (await CliRun.Of("import", _postgres.Url)).Error, StringComparison.Ordinal);
    }

    [PostgresFact]
    public async Task Import_should_take_the_connection_string_from_the_environment()
    {
        await using var server = await FakeServer.OpenAsync();
        var setting = new CliRun.Setting { Environment = { ["AKKAKV_SQL"] = _postgres.ConnectionString } };

        await CliRun.In(setting, "import", "--query", "select 'a' as key, 1 as value", "--server", server.Address.ToString());

        Assert.Equal(["a=1"], RecordsOf(server));
    }

    private static IEnumerable<string> RecordsOf(FakeServer server) =>
        server.Store.ByHexKey.Select(row => $"{Encoding.UTF8.GetString(Convert.FromHexString(row.Key))}={Encoding.UTF8.GetString(row.Value)}");

    private static Task<CliRun> RunAsync(FakeServer server, string address, params string[] args) =>
        CliRun.Of(["import", "--sql", address, .. args, "--server", server.Address.ToString()]);

    private async Task ExecuteAsync(string command)
    {
        await using var source = NpgsqlDataSource.Create(_postgres.ConnectionString);
        await using var execute = source.CreateCommand(command);
        await execute.ExecuteNonQueryAsync();
    }
}
