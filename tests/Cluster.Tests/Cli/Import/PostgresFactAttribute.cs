namespace AkkaKv.Cli.Tests;

/// <summary>A fact that is skipped unless PostgreSQL is installed.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class PostgresFactAttribute : FactAttribute
{
    public PostgresFactAttribute() => Skip = PostgresServer.SkipReason;
}
