using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace AkkaKv.Protocol;

/// <summary>
/// Assertions that stay enabled in release builds, so production and the simulation check the same conditions. Use them for bugs, never
/// for bad input from a client, a peer or a disk. Checks that cost more than a few comparisons use <see cref="Debug.Assert(bool)"/>.
/// </summary>
internal static class Invariant
{
    [StackTraceHidden]
    public static void Assert([DoesNotReturnIf(false)] bool condition, [CallerArgumentExpression(nameof(condition))] string claim = "")
    {
        if (!condition) Fail(claim);
    }

    [DoesNotReturn]
    [StackTraceHidden]
    private static void Fail(string claim) => throw new UnreachableException($"Assertion failed: {claim}. This is a bug in AkkaKv.");
}
