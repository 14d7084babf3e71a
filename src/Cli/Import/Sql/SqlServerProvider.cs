using System.Data.Common;
using System.Globalization;
using Microsoft.Data.SqlClient;

namespace AkkaKv.Cli;

internal sealed class SqlServerProvider : SqlProvider
{
    private const int InvalidObjectName = 208;

    public override string Name => "SQL Server";

    public override DbConnection CreateConnection(string connectionString)
    {
        var settings = new SqlConnectionStringBuilder(connectionString) { CommandTimeout = 0, ApplicationName = "akkakv" };
        if (CultureInfo.GetCultures(CultureTypes.AllCultures).Length <= 1)
        {
            throw CliException.Usage(
                "The SQL Server driver does not support globalization-invariant mode.",
                "Set DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=0. On Linux, also install libicu.");
        }

        return new SqlConnection(settings.ConnectionString);
    }

    public override bool IsMissingTable(DbException exception) => exception is SqlException { Number: InvalidObjectName };

    public override Field Read(DbDataReader row, int column, string name)
    {
        var type = row.GetDataTypeName(column);
        try
        {
            return type switch
            {
                // SQL Server allows 38 digits; System.Decimal holds 28.
                "decimal" => SqlValue.Number(name, ((SqlDataReader)row).GetSqlDecimal(column).ToString()),
                "json" => SqlValue.ToField(name, row.GetString(column)) with { Type = FieldType.Json },
                _ => SqlValue.ToField(name, row.GetValue(column)),
            };
        }
        catch (Exception exception) when (exception is InvalidCastException or OverflowException or FileNotFoundException)
        {
            // CLR types such as geography need an assembly that akkakv does not include.
            throw SqlValue.Unsupported(name, type);
        }
    }
}
