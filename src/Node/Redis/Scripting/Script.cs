using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using Lua;
using Lua.Runtime;

namespace AkkaKv.Node;

/// <summary>A script that a client has sent. The first thread that needs it compiles it. Thread-safe.</summary>
internal sealed class Script
{
    /// <summary>The name of the source in error messages.</summary>
    public const string Name = "user_script";

    private const int ObjectOverheadBytes = 512;

    private readonly Lazy<(Prototype? Function, RespValue Error, long Bytes)> _compiled;
    private readonly int _sourceBytes;

    private Script(byte[] source, int shebang, bool? declaresWrites)
    {
        (Hash, Source, DeclaresWrites) = (HashOf(source), source, declaresWrites);
        _sourceBytes = ObjectOverheadBytes + (source.Length * (sizeof(byte) + sizeof(char)));
        _compiled = new(() => LuaCompiler.TryCompile(Text(), Name, out var function, out var error)
            ? (function, default, SizeOf(function))
            : (null, RespValue.Error(Encoding.Latin1.GetBytes($"ERR Error compiling script (new function): {error}")), 0));

        string Text() => Encoding.Latin1.GetString(source.AsSpan(shebang));
    }

    /// <summary>The SHA-1 of the source, in lowercase.</summary>
    public string Hash { get; }

    public ReadOnlyMemory<byte> Source { get; }

    /// <summary>False if the shebang has the flag <c>no-writes</c>; null if there is no shebang.</summary>
    public bool? DeclaresWrites { get; }

    /// <summary>True once compilation has failed.</summary>
    public bool IsInvalid => _compiled is { IsValueCreated: true, Value.Function: null };

    /// <summary>An estimate of the script's memory. It changes when the script is compiled.</summary>
    public long MemoryBytes => _sourceBytes + (_compiled.IsValueCreated ? _compiled.Value.Bytes : 0);

    [SuppressMessage("Security", "CA5350", Justification = "The Redis protocol identifies scripts by SHA-1.")]
    public static string HashOf(ReadOnlySpan<byte> source) => Convert.ToHexStringLower(SHA1.HashData(source));

    /// <summary>Reads the shebang, such as <c>#!lua flags=no-writes</c>, and leaves the rest for later.</summary>
    public static bool TryCreate(ReadOnlySpan<byte> source, [NotNullWhen(true)] out Script? script, out RespValue error)
    {
        var shebang = source.StartsWith("#!"u8) ? source.IndexOf((byte)'\n') : 0;
        bool? declaresWrites = null;
        var problem = shebang switch
        {
            < 0 => "Invalid script shebang",
            > 0 => ReadShebang(Encoding.UTF8.GetString(source[..shebang]), out declaresWrites),
            _ => null,
        };
        script = problem is null ? new Script(source.ToArray(), shebang, declaresWrites) : null;
        error = problem is null ? default : RespValue.Error($"ERR {problem}");
        return script is not null;
    }

    /// <summary>May take long, so it must not be called on the event loop.</summary>
    public bool TryCompile([NotNullWhen(true)] out Prototype? function, out RespValue error)
    {
        (function, error, _) = _compiled.Value;
        return function is not null;
    }

    /// <summary>Returns the problem, if there is one. The flags for memory, replicas and cluster mode have no effect.</summary>
    private static string? ReadShebang(string line, out bool? declaresWrites)
    {
        declaresWrites = true;
        var words = line.Split([' ', '\t', '\r'], StringSplitOptions.RemoveEmptyEntries);
        if (words[0] != "#!lua") return $"Unexpected engine in script shebang: {words[0]}";
        foreach (var option in words[1..])
        {
            if (!option.StartsWith("flags=", StringComparison.Ordinal)) return $"Unknown lua shebang option: {option}";
            foreach (var flag in option["flags=".Length..].Split(',', StringSplitOptions.RemoveEmptyEntries))
            {
                if (flag == "no-writes") declaresWrites = false;
                else if (flag is not ("allow-oom" or "allow-stale" or "no-cluster" or "allow-cross-slot-keys"))
                    return $"Unexpected flag in script shebang: {flag}";
            }
        }
        return null;
    }

    private static long SizeOf(Prototype function)
    {
        // A constant or a name also refers to a string, whose characters are counted with the source.
        var names = function.Constants.Length + function.LocalVariables.Length + function.UpValues.Length;
        var bytes = ObjectOverheadBytes + (2L * sizeof(int) * function.Code.Length) + (2L * Unsafe.SizeOf<LuaValue>() * names);
        foreach (var child in function.ChildPrototypes) bytes += SizeOf(child);
        return bytes;
    }
}
