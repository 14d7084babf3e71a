namespace AkkaKv.Cli.Tests;

public sealed class SqlAddressTests
{
    [Theory]
    [InlineData("postgres://ann:a%40b@db:5433/shop?sslmode=require", "PostgreSql", "Host=db;Port=5433;Database=shop;Username=ann;Password=a@b;SSL Mode=require")]
    [InlineData("postgresql://db/shop", "PostgreSql", "Host=db;Database=shop")]
    [InlineData("postgres:Server=db;User Id=ann", "PostgreSql", "Server=db;User Id=ann")]
    [InlineData("Host=db;Username=ann", "PostgreSql", "Host=db;Username=ann")]
    [InlineData("Server=db;Port=5432;User Id=ann", "PostgreSql", "Server=db;Port=5432;User Id=ann")]
    [InlineData("Server=db;Database=shop;User Id=ann;Password=x", "SqlServer", "Server=db;Database=shop;User Id=ann;Password=x")]
    [InlineData("Data Source=db;Initial Catalog=shop;Integrated Security=true", "SqlServer", "Data Source=db;Initial Catalog=shop;Integrated Security=true")]
    [InlineData("Data Source=db;Database=shop;UID=ann", "SqlServer", "Data Source=db;Database=shop;UID=ann")]
    [InlineData("postgres://db?sslmode=verify-full&connect_timeout=5", "PostgreSql", "Host=db;SSL Mode=verifyfull;Timeout=5")]
    [InlineData("postgres://db?sslmode=require&sslrootcert=ca.pem", "PostgreSql", "Host=db;SSL Mode=verifyca;Root Certificate=ca.pem")]
    [InlineData("postgres://db?sslrootcert=system&pgbouncer=true", "PostgreSql", "Host=db;SSL Mode=verifyfull")]
    [InlineData("postgres://db?sslcert=c&sslkey=k&sslpassword=p", "PostgreSql", "Host=db;SSL Certificate=c;sslkey=k;sslpassword=p")]
    [InlineData("postgres://db?gssencmode=disable&keepalives_idle=9", "PostgreSql", "Host=db;GSS Encryption Mode=disable;TCP Keepalive Time=9")]
    [InlineData("postgres://ann:a@#b@[::1]:5433", "PostgreSql", "Host=::1;Port=5433;Username=ann;Password=a@#b")]
    [InlineData("postgres://a:1,b:2/shop", "PostgreSql", "Host=a:1,b:2;Database=shop")]
    [InlineData("postgres:///shop?host=/run/pg", "PostgreSql", "Database=shop;host=/run/pg")]
    [InlineData("postgresql+psycopg://%2Frun%2Fpg/shop", "PostgreSql", "Host=/run/pg;Database=shop")]
    [InlineData("jdbc:postgresql://db?user=ann&currentSchema=s&ssl=true", "PostgreSql", "Host=db;Username=ann;Search Path=s;SSL Mode=verifyfull")]
    [InlineData(@"dbname=shop host=db password='a \'b'", "PostgreSql", "Database=shop;host=db;password=\"a 'b\"")]
    [InlineData("data source=shop.db", "Sqlite", "data source=shop.db")]
    [InlineData("sqlite:shop.db", "Sqlite", "shop.db")]
    public void SqlAddress_should_know_the_database_by_its_connection_string(string text, string kind, string connectionString)
    {
        var address = SqlAddress.Parse(text);

        Assert.Equal((kind, connectionString), (address.Kind.ToString(), address.Text));
    }

    [Theory]
    [InlineData("postgres://ann:12/secret@db/shop", "/ as %2F")]
    [InlineData("postgres://db?password=a&secret", "parameter 2 is not supported")]
    [InlineData("postgres://db?sslmode=secret", "(SSL Mode) has an invalid value")]
    [InlineData("sqlserver://ann:secret@db", "Server=HOST,PORT")]
    [InlineData("sqlite:///shop.db", "the path of the file")]
    public void SqlAddress_should_explain_an_error_without_quoting_the_address(string text, string expected)
    {
        var error = Assert.Throws<CliException>(() => SqlAddress.Parse(text));

        Assert.Contains(expected, error.Message + error.NextStep, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", error.Message + error.NextStep, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("no-such-file.db")]
    [InlineData("mysql://db/shop")]
    [InlineData("postgres://db:port/shop")]
    public void SqlAddress_should_reject_an_unsupported_address(string text) =>
        Assert.Equal(ExitCode.Usage, Assert.Throws<CliException>(() => SqlAddress.Parse(text)).ExitCode);
}
