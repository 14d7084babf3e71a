using System.CommandLine;

namespace AkkaKv.Cli;

internal static class ImportCommand
{
    private const string Description =
        "Import records from a file or database. Writes are retried if nodes fail.\n\n"
        + "A file has JSON objects, a table as CSV, or lines with a tab between key and value; compressed by gzip or zstd or not, in UTF-8 or "
        + "UTF-16. Import also reads what `etcdctl get -w json`, `consul kv export` and redis-dump print.\n\n"
        + "A record has a key and a value, and may have contentType, and expiresAt or ttl. Other fields are an error, unless --key or --sql makes a "
        + "JSON object of them. Records with the same key take effect in their order.";

    private const string Connection =
        $"A database: postgres://..., the path of an SQLite file, or an ADO.NET connection string [default: ${SqlAddress.EnvironmentVariable}]";

    public static Command Create(Terminal terminal)
    {
        var command = new Command("import", Description);
        var file = new Argument<string?>("FILE") { Description = "The file to read; - is standard input", Arity = ArgumentArity.ZeroOrOne };
        var format = RecordFormatOptions.Format();
        var separator = RecordFormatOptions.Separator();
        var encoding = Text("--encoding", "NAME", "The encoding of a file that is neither UTF-8 nor UTF-16, such as windows-1252");
        var key = Text("--key", "NAME", "The field or column that is the key; all others become one JSON object, unless one is named value");
        var sql = Text(SqlAddress.Option, "CONNECTION", Connection);
        var query = Text("--query", "SQL", "The rows to take from the database");
        var table = Text("--table", "NAME", "The table to take from the database");
        var parallel = IntegerOption.Create("--parallel", "Records to write at a time", 1, 1000, 32);
        var resume = new Option<bool>("--resume") { Description = "Continue after what an earlier import has finished" };
        var state = Text("--state", "FILE", $"The file that stores the progress [default: FILE{ImportState.Extension}; none for a database]");
        foreach (var option in new Option[] { format, separator, encoding, key, sql, query, table, parallel, resume, state })
            command.Add(option);
        command.Add(file);
        var client = new ClientOptions(command, TimeSpan.FromSeconds(60), "How long to keep trying for each record");

        command.SetAction(async (parsed, cancellationToken) =>
        {
            var options = new ImportOptions
            {
                Format = RecordFormatOptions.Read(parsed, format, separator),
                Encoding = parsed.GetValue(encoding) is { } name ? TextEncoding.Named(name) : null,
                KeyName = parsed.GetValue(key),
            };
            var (path, statePath) = (parsed.GetValue(file), parsed.GetValue(state));
            var asked = (parsed.GetValue(sql), parsed.GetValue(query), parsed.GetValue(table)) is not (null, null, null);
            if (asked == path is not null)
                throw CliException.Usage("One source is needed: a FILE, or --sql with --query or --table.", "`akkakv import --help` shows more.");
            if (parsed.GetValue(resume) && statePath is null && path is null or "-")
            {
                throw CliException.Usage(
                    "--resume needs the progress of the earlier import.", "Save it with --state FILE, both times.");
            }

            using var connection = client.Connect(parsed, terminal);
            await using IRecordSource source = path is null
                ? OpenQuery(parsed.GetValue(sql), parsed.GetValue(query), parsed.GetValue(table), statePath is not null, options, terminal)
                : OpenFile(path, options, terminal);
            var saved = statePath ?? (path is null or "-" ? null : path + ImportState.Extension);
            var run = new ImportRun(terminal, source, saved is null ? null : new ImportState(saved), parsed.GetValue(resume));
            return (int)await run.ExecuteAsync(
                connection, parsed.GetValue(parallel), client.TimeoutOf(parsed), client.IsJson(parsed), cancellationToken);
        });
        return command;
    }

    private static Option<string?> Text(string name, string helpName, string description) =>
        new(name) { Description = description, HelpName = helpName };

    private static FileSource OpenFile(string path, ImportOptions options, Terminal terminal)
    {
        if (path == "-")
            return new FileSource(terminal.Input, "standard input", options, terminal.Time, terminal.Error.WriteLine);
        if (path.Contains("://", StringComparison.Ordinal))
            throw CliException.Usage("FILE is an address.", $"If it is that of a database: {SqlAddress.Option} CONNECTION --table NAME");
        if (Directory.Exists(path))
            throw new CliException(ExitCode.Usage, $"{path} is a folder.", "Import its files one by one.", "NoFile");
        if (!File.Exists(path))
            throw new CliException(ExitCode.Usage, $"There is no file {path}.", error: "NoFile");
        var stream = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite, bufferSize: 0, FileOptions.SequentialScan);
        return new FileSource(stream, path, options, terminal.Time, terminal.Error.WriteLine);
    }

    private static SqlSource OpenQuery(string? sql, string? query, string? table, bool isResumable, ImportOptions options, Terminal terminal)
    {
        if ((query is null) == (table is null))
            throw CliException.Usage("One of --query and --table is needed.", "--query 'select id as key, name as value from people'");
        if (options is not { Format: null, Encoding: null })
            throw CliException.Usage("--format, --separator and --encoding are for files.");
        var address = sql ?? terminal.Environment(SqlAddress.EnvironmentVariable)
            ?? throw CliException.Usage($"The database is missing: name it with {SqlAddress.Option} or {SqlAddress.EnvironmentVariable}.");
        var rows = new SqlQuery(query ?? "select * from " + table, table, isResumable);
        return new SqlSource(SqlAddress.Parse(address), rows, options.KeyName, terminal.Time);
    }
}
