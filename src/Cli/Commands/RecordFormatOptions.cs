using System.CommandLine;

namespace AkkaKv.Cli;

/// <summary>The file format options of import and export.</summary>
internal static class RecordFormatOptions
{
    public static Option<string?> Format()
    {
        var option = new Option<string?>("--format")
        {
            Description = "json: JSON objects; csv: a table with a header row and quoting; tsv: key-value lines without quoting "
                + "[default: based on the file]",
            HelpName = "json|csv|tsv",
        };
        option.AcceptOnlyFromAmong("json", "csv", "tsv");
        return option;
    }

    public static Option<string?> Separator()
    {
        var option = new Option<string?>("--separator")
        {
            Description = "Field separator; implies tsv unless --format is given "
                + "[default: tab; for csv, a comma on export and detected on import]",
            HelpName = "TEXT",
        };
        option.Validators.Add(result =>
        {
            if (result.GetValueOrDefault<string?>() is { } text && (text.Length == 0 || text.Contains('\n', StringComparison.Ordinal)))
                result.AddError("--separator must not be empty or contain a line feed.");
        });
        return option;
    }

    /// <summary>The requested format; null if none was requested.</summary>
    public static RecordFormat? Read(ParseResult parsed, Option<string?> format, Option<string?> separator)
    {
        var (name, text) = (parsed.GetValue(format), parsed.GetValue(separator)?.Replace("\\t", "\t", StringComparison.Ordinal));
        return name switch
        {
            null when text is null => null,
            "json" when text is null => RecordFormat.Json,
            "json" => throw CliException.Usage("--separator applies only to CSV and TSV, not to --format json."),
            "csv" when text?.Any(each => each is '"' or '\r') == true =>
                throw CliException.Usage("The CSV separator must not contain a double quote or a carriage return."),
            "csv" => new RecordFormat(FormatKind.Csv, text),
            _ => new RecordFormat(FormatKind.Tsv, text) { IsImplied = name is null },
        };
    }
}
