namespace AkkaKv.Tidy.Tests;

internal static class Violations
{
    /// <summary>Like <c>Assert.Empty</c>, but lists every item in full.</summary>
    public static void AssertNone<T>(IEnumerable<T> violations)
    {
        var list = string.Join('\n', violations);
        Assert.True(list.Length == 0, list);
    }
}
