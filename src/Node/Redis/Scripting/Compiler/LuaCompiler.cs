using System.Diagnostics.CodeAnalysis;
using Lua;
using Lua.Runtime;

namespace AkkaKv.Node;

/// <summary>Compiles Lua 5.1 source text for the sandbox. Bytecode is never accepted. The result may be shared between threads.</summary>
internal static class LuaCompiler
{
    /// <summary>Compilation cannot be interrupted, so the caller must limit the length of the source.</summary>
    /// <param name="source">One character per byte.</param>
    /// <param name="name">The name of the source in error messages.</param>
    /// <param name="function">The compiled main function.</param>
    /// <param name="error">The syntax error with its position.</param>
    public static bool TryCompile(
        string source, string name, [NotNullWhen(true)] out Prototype? function, [NotNullWhen(false)] out string? error)
    {
        using var state = LuaState.Create();
        (function, error) = (null, null);
        try
        {
            function = BytecodeRewriter.Rewrite(state.Load(SourceRewriter.Rewrite(source), name).Proto, name);
            return true;
        }
        catch (LuaCompileException exception)
        {
            error = $"{name}:{exception.Position.Line}: {LuaMessages.OfSyntaxError(exception)}";
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            // The compiler reports some malformed input through failed assertions.
            error = $"{name}: {exception.Message}";
        }
        return false;
    }

    /// <summary>Compiles source text that is part of the product.</summary>
    public static Prototype Compile(string source) =>
        TryCompile(source, "internal", out var function, out var error) ? function : throw new InvalidOperationException(error);
}
