namespace AkkaKv.Cli;

internal enum SqlKind
{
    PostgreSql,
    SqlServer,
    Sqlite,
}

/// <summary>
/// A connection string and its database type. Messages never quote the string, because it may contain a password.
/// </summary>
/// <param name="Kind">The database.</param>
/// <param name="Text">The connection string without a prefix.</param>
internal sealed record SqlAddress(SqlKind Kind, string Text)
{
    /// <summary>The environment variable for the connection string, which keeps the password off the command line.</summary>
    public const string EnvironmentVariable = "AKKAKV_SQL";

    public const string Option = "--sql";

    private const string Forms =
        "For PostgreSQL, use postgres://USER:PASSWORD@HOST/DATABASE. For SQL Server, use "
        + "'Server=HOST,PORT;Database=DATABASE;User Id=USER;Password=PASSWORD'. For SQLite, use the path of the file. "
        + "For other databases, export the rows as CSV and import that file.";

    /// <summary>Keywords that identify a database, in order of precedence.</summary>
    private static readonly (string Keyword, SqlKind Kind)[] Keywords =
    [
        ("Host", SqlKind.PostgreSql), ("Port", SqlKind.PostgreSql), ("Username", SqlKind.PostgreSql), ("SSL Mode", SqlKind.PostgreSql),
        ("Server", SqlKind.SqlServer), ("Initial Catalog", SqlKind.SqlServer), ("Integrated Security", SqlKind.SqlServer),
        ("User ID", SqlKind.SqlServer), ("UID", SqlKind.SqlServer), ("Database", SqlKind.SqlServer),
        ("Trusted_Connection", SqlKind.SqlServer), ("Authentication", SqlKind.SqlServer),
        ("dbname", SqlKind.PostgreSql), ("user", SqlKind.PostgreSql),
        ("Data Source", SqlKind.Sqlite), ("DataSource", SqlKind.Sqlite), ("Filename", SqlKind.Sqlite),
    ];

    /// <exception cref="CliException">The text is not a connection string for a supported database.</exception>
    public static SqlAddress Parse(string text) => Find(text) switch
    {
        null => throw CliException.Usage("The database address is neither a supported connection string nor an existing file.", Forms),
        { Kind: SqlKind.PostgreSql, Text: ['/', '/', ..] } url => url with { Text = LibpqAddress.FromUrl(url.Text) },
        { Kind: SqlKind.PostgreSql } address => address with { Text = LibpqAddress.FromSettings(address.Text) ?? address.Text },
        // Tools disagree about what these mean, for example whether sqlite:///shop.db is an absolute path.
        { Text: ['/', '/', ..] } => throw CliException.Usage("Connection URLs are supported only for PostgreSQL.", Forms),
        var address => address,
    };

    /// <summary>
    /// Enables cultures for SQL Server imports, because that driver requires them. They are otherwise disabled to save memory and
    /// startup time. This must run before the first use of a culture, and must not use one itself.
    /// </summary>
    public static void EnableCultures(string[] args)
    {
        if (args is not ["import", ..])
            return;
        var at = Array.FindIndex(args, arg => arg.StartsWith(Option, StringComparison.Ordinal));
        var text = at < 0 ? Environment.GetEnvironmentVariable(EnvironmentVariable) ?? ""
            : args[at].Length > Option.Length ? args[at][(Option.Length + 1)..]
            : args.ElementAtOrDefault(at + 1) ?? "";
        if (Find(text) is { Kind: SqlKind.SqlServer })
            AppContext.SetSwitch("System.Globalization.Invariant", false);
    }

    private static SqlAddress? Find(string text)
    {
        if (text.StartsWith("jdbc:", StringComparison.Ordinal))
            text = text["jdbc:".Length..];
        if (text.Split(':', 2) is [var scheme, var rest])
        {
            if (KindOfScheme(scheme) is { } named)
                return new SqlAddress(named, rest);
            if (rest is ['/', '/', ..] && !scheme.Contains('=', StringComparison.Ordinal))
                return null;
        }

        var given = text.Split(';').Select(part => part.Split('=')[0].Trim()).ToList();
        foreach (var (keyword, kind) in Keywords)
        {
            if (text.Contains('=', StringComparison.Ordinal)
                && given.Exists(name => name.Equals(keyword, StringComparison.OrdinalIgnoreCase)))
                return new SqlAddress(kind, text);
        }

        return File.Exists(text) ? new SqlAddress(SqlKind.Sqlite, text) : null;
    }

    /// <summary>Ignores a driver suffix, as in SQLAlchemy's <c>postgresql+psycopg</c>.</summary>
    private static SqlKind? KindOfScheme(string scheme) => scheme.Split('+')[0] switch
    {
        "postgres" or "postgresql" => SqlKind.PostgreSql,
        "sqlserver" or "mssql" => SqlKind.SqlServer,
        "sqlite" => SqlKind.Sqlite,
        _ => null,
    };
}
