using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Runs single-key commands on a dictionary, and checks the contract of <see cref="KeyCommand"/> after each one.</summary>
internal sealed class MemoryKeyspace(int valueBytesLimit = RequestLimits.DefaultValueBytes)
{
    private readonly Dictionary<string, KeyState> _keys = [];

    /// <summary>Unix time in milliseconds.</summary>
    public long Now { get; set; } = 1_800_000_000_000;

    /// <summary>A copy of a key's current state.</summary>
    public KeyState this[string name] => _keys.TryGetValue(name, out var key) && key.Exists && !(key.ExpiresAt <= Now)
        ? new KeyState(Now, valueBytesLimit, key.Value, key.ContentType, key.ExpiresAt)
        : new KeyState(Now, valueBytesLimit);

    /// <summary>Null to act as a node without transactions.</summary>
    public MemoryPages? Pages { get; init; }

    /// <summary>Whether the last command wrote its key.</summary>
    public bool HasWritten { get; private set; }

    /// <summary>Stores a value as another interface would.</summary>
    public void Put(string name, string value, string contentType) =>
        _keys[name] = new KeyState(Now, valueBytesLimit, Encoding.UTF8.GetBytes(value), contentType, null);

    public RespValue Run(string line) => Run(new CommandArguments(CommandScript.Split(line)));

    public RespValue Run(CommandArguments arguments)
    {
        var command = Assert.IsType<KeyCommand>(CommandTable.Find(arguments[0].Span));
        if (!command.AcceptsCount(arguments.Count)) return RedisErrors.WrongArity(command.Name);
        var name = ReplyText.Escape(arguments[command.Keys.First]);
        var key = this[name];
        (key.StoredKey, key.PageSource) = (arguments[command.Keys.First], Pages);
        var (shared, original) = (key.Value, key.Value.ToArray());

        var reply = command.Apply(key, arguments);

        Assert.True(shared.Span.SequenceEqual(original), "The command changed the stored bytes in place.");
        Assert.False(key.IsChanged && reply.IsError, "The command failed, but changed the key.");
        Assert.False(key.IsChanged && !command.Traits.HasFlag(CommandTraits.Write), "A read-only command changed the key.");
        Assert.False(key.Value.Length > Math.Max(valueBytesLimit, original.Length), "The value grew beyond the limit.");
        if (Pages?.LoadRequested() == true)
        {
            Assert.False(key.IsChanged, "The command lacked a page, but changed the key.");
            return Run(arguments);
        }

        foreach (var (page, value) in key.Pages.Writes) Pages!.Write(page, value);
        (_keys[name], HasWritten) = (key, key.IsChanged);
        return reply;
    }

    /// <summary>Runs a <see cref="CommandScript"/>.</summary>
    public void Check(string script)
    {
        foreach (var step in CommandScript.Parse(script)) step.Check(Run(step.Command));
    }
}
