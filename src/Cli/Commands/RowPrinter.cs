using System.Text;

namespace AkkaKv.Cli;

/// <summary>Prints the result of a get: the value, all siblings, or a notice that the key does not exist.</summary>
internal sealed class RowPrinter
{
    private const string Tombstone = "(deleted)";

    private readonly Terminal _terminal;
    private readonly CommandText _commands;
    private readonly bool _isRaw;
    private readonly bool _isJson;
    private readonly bool _withKeys;

    /// <param name="terminal">The streams of the process.</param>
    /// <param name="commands">Formats the command that merges siblings.</param>
    /// <param name="isRaw">Whether to print only the value's bytes.</param>
    /// <param name="isJson">Whether to print JSON.</param>
    /// <param name="withKeys">True if several keys are read. Each line then includes its key, and a missing key is not fatal.</param>
    public RowPrinter(Terminal terminal, CommandText commands, bool isRaw, bool isJson, bool withKeys)
    {
        _terminal = terminal;
        _commands = commands;
        _isRaw = isRaw;
        _isJson = isJson;
        _withKeys = withKeys;
    }

    /// <summary>The exit code for all rows so far. A missing key takes precedence over siblings.</summary>
    public ExitCode ExitCode { get; private set; }

    /// <exception cref="CliException">The key could not be read.</exception>
    public void Print(byte[] key, KvResponse response)
    {
        if (response.IsSloppy && !_isJson)
            _terminal.Warn($"The result for {KvJson.Display(key)} may be stale, because too few of its owners responded.");
        if (!response.IsSuccess && (int)response.Status != 300)
        {
            PrintMissing(key, response.ToException());
            return;
        }

        var row = ParseRow(response);
        if (row.HasSiblings && ExitCode != ExitCode.NotFound)
            ExitCode = ExitCode.Siblings;
        if (_isJson)
            PrintJson(row, response);
        else if (row.HasSiblings)
            PrintSiblings(row, response);
        else if (_withKeys)
            _terminal.WriteLine($"{FieldText.Of(row.Key)}\t{FieldText.Of(row.Versions[0].Value!)}");
        else
            PrintValue(row.Versions[0]);
    }

    private static KvRow ParseRow(KvResponse response)
    {
        try
        {
            return KvRow.Parse(response.Body);
        }
        catch (FormatException exception)
        {
            throw CliException.BadResponse(response.Server, exception);
        }
    }

    private void PrintMissing(byte[] key, CliException rejection)
    {
        if (!_withKeys || rejection.ExitCode != ExitCode.NotFound)
            throw rejection;
        ExitCode = ExitCode.NotFound;
        if (!_isJson)
        {
            _terminal.Warn($"{KvJson.Display(key)} does not exist.");
            return;
        }

        _terminal.WriteJsonLine(writer =>
        {
            writer.WriteStartObject();
            writer.WriteBytes("key", key);
            writer.WriteString("error", rejection.Error);
            if (rejection.Context is not null)
                writer.WriteString("context", rejection.Context);
            writer.WriteEndObject();
        });
    }

    private void PrintJson(KvRow row, KvResponse response) => _terminal.WriteJsonLine(writer =>
    {
        writer.WriteStartObject();
        row.WriteFields(writer);
        response.WriteTokens(writer);
        writer.WriteEndObject();
    });

    private void PrintValue(KvVersion version)
    {
        var value = version.Value!;
        if (_isRaw || (!_terminal.OutputIsTerminal && (value.AsSpan().EndsWith("\n"u8) || !KvJson.IsPrintable(value))))
            _terminal.Output.Write(value);
        else
            _terminal.WriteLine(TextOf(value));
        if (_terminal.OutputIsTerminal && !_isRaw)
            _terminal.Error.WriteLine($"version {version.Version}{(version.ExpiresAt is { } end ? $", expires {Units.Moment(end)}" : "")}");
    }

    /// <summary>With --raw, nothing goes to standard output, because no single version is the value.</summary>
    private void PrintSiblings(KvRow row, KvResponse response)
    {
        if (!_isRaw)
        {
            var start = _withKeys ? FieldText.Of(row.Key) + "\t" : "";
            var width = row.Versions.Max(version => version.Version?.Length ?? 1);
            foreach (var version in row.Versions)
                _terminal.WriteLine($"{start}{(version.Version ?? "?").PadRight(width)}  {SiblingText(version.Value)}");
        }

        var merge = response.Context is null
            ? null
            : _commands.Of(["put", .. KeyArgument.WordsFor(row.Key), "VALUE", "--context", response.Context]);
        _terminal.Warn(
            $"{KvJson.Display(row.Key)} has {row.Versions.Count} concurrent versions.",
            merge is null ? null : "Write the merged value with: " + merge);
    }

    private static string SiblingText(byte[]? value) =>
        value is null ? Tombstone : FieldText.Of(value) is not Tombstone and var text ? text : FieldText.Base64Of(value);

    /// <summary>Returns text unchanged and binary data as base64.</summary>
    private string TextOf(byte[] bytes)
    {
        if (KvJson.IsPrintable(bytes))
            return Encoding.UTF8.GetString(bytes);
        _terminal.Warn($"{bytes.Length:N0} bytes of binary data, shown as base64; --raw prints the bytes.");
        return Convert.ToBase64String(bytes);
    }
}
