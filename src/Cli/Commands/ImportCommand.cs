using System.CommandLine;

namespace AkkaKv.Cli;

internal static class ImportCommand
{
    private const string Description =
        "Import records from files, a database or Redis. Writes are retried if nodes fail.\n\n"
        + "Reads JSON, CSV and TSV in UTF-8 or with a byte order mark, optionally compressed with gzip or zstd, and the output of "
        + "`etcdctl get -w json`, `consul kv export` and redis-dump.\n\n"
        + "A record has a key, a value, and optionally contentType and expiresAt or ttl. Use --as-object to store other fields or "
        + "--ignore to omit them. A record fails if a part of it would be lost, or if it would overwrite another record.";

    private const string Connection =
        "Database: postgres://..., an SQLite file, or an ADO.NET connection string "
        + $"[default: ${SqlAddress.EnvironmentVariable}]";

    public static Command Create(Terminal terminal)
    {
        var command = new Command("import", Description);
        var file = new Argument<string[]>("FILE")
        {
            Description = "Input files or directories, or - for standard input",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var format = RecordFormatOptions.Format();
        var separator = RecordFormatOptions.Separator();
        var encoding = Text("--encoding", "NAME", "Encoding of a file that is not UTF-8 and has no byte order mark, such as windows-1252");
        var key = Text("--key", "NAME", "Key field or column; without a value field, all fields are stored as a JSON object");
        var columns = Text("--columns", "NAME,NAME,...", "Column names of a table that has no header");
        var header = new Option<bool>("--header") { Description = "Treat the first row as a header, even if --key is a number" };
        var template = Text("--key-template", "TEXT", "Build each key from fields, as in 'orders/{customer}/{id}'");
        var asObject = new Option<bool>("--as-object")
        {
            Description = "Store the fields as one JSON object, even if one is named value",
        };
        var expiry = Text("--expiry-field", "NAME", "Field or column with the expiration time, or with seconds if its name ends in ttl");
        var ignore = new Option<string[]>("--ignore") { Description = "Field or column to omit; repeatable", HelpName = "NAME" };
        var dialect = Text("--from", "map|dynamodb|redis", "Read a JSON object of keys and values, DynamoDB items, or binary Redis data");
        dialect.AcceptOnlyFromAmong("map", "dynamodb", "redis");
        var escapes = new Option<bool>("--backslash-escapes") { Description = "Read CSV that escapes quotes with a backslash" };
        var truncated = new Option<bool>("--allow-truncated") { Description = "Import an export or a dump even if its end is missing" };
        var allowLoss = AllowLossOption.Create("Let the last record of a key win, and omit what cannot be stored, such as etcd leases");
        var sql = Text(SqlAddress.Option, "CONNECTION", Connection);
        var query = Text("--query", "SQL", "Query that selects the rows to import");
        var table = Text("--table", "NAME", "Table to import");
        var parallel = IntegerOption.Create("--parallel", "Number of concurrent writes", 1, 1000, 32);
        var resume = new Option<bool>("--resume") { Description = "Resume an interrupted import" };
        var state = Text("--state", "FILE", $"Progress file [default: FILE{ImportState.Extension}; none for a database]");
        Option[] all =
        [
            format, separator, encoding, dialect, escapes, truncated, columns, header, key, template, asObject, expiry, ignore,
            sql, query, table, parallel, resume, state,
        ];
        foreach (var option in all)
            command.Add(option);
        command.Add(allowLoss);
        command.Add(file);
        var redis = new RedisImportOptions(command);
        var client = new ClientOptions(command, TimeSpan.FromSeconds(60), "How long to retry each record");

        command.SetAction(async (parsed, cancellationToken) =>
        {
            if (redis.IsGiven(parsed, [.. all.Except([parallel]), file]))
            {
                using var cluster = client.Connect(parsed, terminal);
                await using var keys = await redis.OpenAsync(parsed, terminal, cluster, client, cancellationToken);
                return await RunAsync(keys, saved: null, cluster);
            }

            var options = new ImportOptions
            {
                Format = RecordFormatOptions.Read(parsed, format, separator),
                Encoding = parsed.GetValue(encoding) is { } name ? TextEncoding.Named(name) : null,
                KeyName = parsed.GetValue(key),
                KeyTemplate = parsed.GetValue(template) is { } text ? KeyTemplate.Parse(text) : null,
                AsObject = parsed.GetValue(asObject),
                ExpiryField = parsed.GetValue(expiry),
                IgnoredFields = parsed.GetValue(ignore) ?? [],
                Dialect = parsed.GetValue(dialect) is { } origin ? Enum.Parse<JsonDialect>(origin, ignoreCase: true) : null,
                HasBackslashEscapes = parsed.GetValue(escapes),
                AllowsTruncated = parsed.GetValue(truncated),
                Columns = parsed.GetValue(columns) is { } names ? ColumnsOf(names) : null,
                HasHeader = parsed.GetValue(header),
            };
            if (options is { Columns: not null, HasHeader: true })
                throw CliException.Usage("--columns and --header cannot be combined.", "To rename columns, remove the header row.");
            if ((options.Columns is not null || options.HasHeader) && !MayBeTable(options))
                throw CliException.Usage("--columns and --header apply only to CSV.", "For tabs, use --format csv --separator '\\t'.");
            if (options is { KeyName: not null, KeyTemplate: not null })
                throw CliException.Usage("Specify either --key or --key-template.");
            if (options.ExpiryField is not null && !options.BuildsObjects && parsed.GetValue(file) is [_, ..])
                throw CliException.Usage("--expiry-field requires --key, --key-template or --as-object.");
            if (options is { Dialect: not null, Format.Kind: not FormatKind.Json })
                throw CliException.Usage("--from applies only to JSON.");
            if (options.Dialect == JsonDialect.Map && (options.BuildsObjects || options.IgnoredFields.Count > 0))
                throw CliException.Usage("--from map cannot be combined with --key, --key-template, --as-object or --ignore.");
            var paths = parsed.GetValue(file) ?? [];
            var statePath = parsed.GetValue(state) ?? ImportPaths.StateFileOf(paths);
            var isDatabase = (parsed.GetValue(sql), parsed.GetValue(query), parsed.GetValue(table)) is not (null, null, null);
            if (isDatabase == paths.Length > 0)
            {
                throw CliException.Usage(
                    "Specify either FILE, or --sql with --query or --table, or --redis.", "Run `akkakv import --help` for usage.");
            }

            if (parsed.GetValue(resume) && statePath is null)
            {
                throw CliException.Usage(
                    "--resume requires a state file.", "Pass the same --state FILE to both runs.");
            }

            using var connection = client.Connect(parsed, terminal);
            await using var source = isDatabase
                ? OpenQuery(parsed.GetValue(sql), parsed.GetValue(query), parsed.GetValue(table), statePath is not null, options, terminal)
                : OpenFiles(ImportPaths.Expand(paths), options, terminal);
            return await RunAsync(source, statePath is null ? null : new ImportState(statePath), connection);

            async Task<int> RunAsync(IRecordSource records, ImportState? saved, KvClient target)
            {
                var run = new ImportRun(terminal, records, saved, parsed.GetValue(resume)) { AllowsLoss = parsed.GetValue(allowLoss) };
                return (int)await run.ExecuteAsync(
                    target, parsed.GetValue(parallel), client.TimeoutOf(parsed), client.IsJson(parsed), cancellationToken);
            }
        });
        return command;
    }

    private static Option<string?> Text(string name, string helpName, string description) =>
        new(name) { Description = description, HelpName = helpName };

    private static bool MayBeTable(ImportOptions options) =>
        options is { Dialect: null, Format: null or { IsImplied: true } or { Kind: FormatKind.Csv } };

    private static string[] ColumnsOf(string text)
    {
        var names = text.Split(',', StringSplitOptions.TrimEntries);
        return names.Contains("")
            ? throw CliException.Usage("--columns has an empty name.", "Name every column, and omit the unwanted ones with --ignore.")
            : names;
    }

    private static IRecordSource OpenFiles(List<string> files, ImportOptions options, Terminal terminal) => files switch
    {
        [ImportPaths.StandardInput] => new FileSource(terminal.Input, "standard input", options, terminal.Time, terminal.Error.WriteLine),
        [var file] => new FileSource(ImportPaths.Open(file), file, options, terminal.Time, terminal.Error.WriteLine),
        _ => new FileSequenceSource(files, options, terminal.Time, terminal.Error.WriteLine),
    };

    private static SqlSource OpenQuery(
        string? sql, string? query, string? table, bool isResumable, ImportOptions options, Terminal terminal)
    {
        if ((query is null) == (table is null))
            throw CliException.Usage("Specify either --query or --table.", "Example: --query 'select id as key, name as value from t'");
        if (options is not { Format: null, Encoding: null, Dialect: null, HasBackslashEscapes: false })
            throw CliException.Usage("--format, --separator, --encoding, --from and --backslash-escapes apply only to files.");
        if (options.Columns is not null || options.HasHeader)
            throw CliException.Usage("--columns and --header apply only to files.", "To rename a column, use AS in --query.");
        var address = sql ?? terminal.Environment(SqlAddress.EnvironmentVariable)
            ?? throw CliException.Usage($"Specify the database with {SqlAddress.Option} or {SqlAddress.EnvironmentVariable}.");
        var rows = new SqlQuery(query ?? "select * from " + table, table, isResumable);
        var notices = new ImportNotices(terminal.Error.WriteLine);
        var rules = new RecordFields(terminal.Time)
        {
            Options = options,
            Notices = notices,
            TakesObjects = true,
            MatchesNamesLoosely = true,
        };
        return new SqlSource(SqlAddress.Parse(address), rows, rules);
    }
}
