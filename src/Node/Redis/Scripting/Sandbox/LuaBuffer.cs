using System.Text;

namespace AkkaKv.Node;

/// <summary>Builds a Lua string within the script's budget.</summary>
internal sealed class LuaBuffer(ScriptBudget budget)
{
    private readonly StringBuilder _text = new();

    public int Length => _text.Length;

    public LuaBuffer Append(ReadOnlySpan<char> text)
    {
        budget.ReserveString(text.Length);
        _text.Append(text);
        return this;
    }

    public LuaBuffer Append(char character, int count = 1)
    {
        budget.ReserveString(count);
        _text.Append(character, count);
        return this;
    }

    /// <summary>Appends the lowest bytes of an integer.</summary>
    public void AppendInteger(long value, int size, bool isBigEndian)
    {
        for (var index = 0; index < size; index++)
            Append((char)(byte)(value >> Math.Min(8 * (isBigEndian ? size - 1 - index : index), 63)));
    }

    public override string ToString()
    {
        budget.ReserveString(_text.Length);
        return _text.ToString();
    }
}
