namespace AkkaKv.Cli.Tests;

/// <summary>A theory that is skipped unless PostgreSQL is installed.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class PostgresTheoryAttribute : TheoryAttribute
{
    public PostgresTheoryAttribute() => Skip = PostgresServer.SkipReason;
}
