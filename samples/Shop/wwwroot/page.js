const length = 120; // half seconds
const latencyMax = 4; // 10 s, as a power of ten of milliseconds
const roles = { leads: 'leader', follows: 'follower', votes: 'no leader', gone: 'down', frozen: 'frozen' };
const faultVerbs = { gone: 'dies', frozen: 'freezes' };
const refusals = { 400: 'the value is invalid', 409: 'the cluster has no leader, or a member is still frozen' };
const aftermath = 24; // half seconds in which a slow order is attributed to a fault
const $ = id => document.getElementById(id);
const format = new Intl.NumberFormat('en', { maximumFractionDigits: 0 }).format;

function show(state) {
  const { orders, moments, members } = state;
  const start = length - moments.length;
  const faults = faultsOf(moments).map(fault => ({ ...fault, x: start + fault.at }));
  const killed = `<path class="killed" d="${faults.map(({ x }) => `M${x} 0V100`).join('')}"/>`;

  $('placed').textContent = format(orders.placed);
  for (const name of ['lost', 'doubled']) {
    $(name).textContent = format(orders[name]);
    $(name).classList.toggle('bad', orders[name] > 0);
  }

  $('rate').textContent = format(orders.perSecond);
  $('unit').textContent = `at ${orders.price} each`;
  $('errors').textContent = `${format(orders.errors)} ${orders.errors === 1 ? 'error' : 'errors'}`;
  $('errors').classList.toggle('bad', orders.errors > 0);
  $('median').textContent = format(Math.max(1, orders.median));
  $('slowest').textContent = `p99 ${format(Math.max(1, orders.slowest))} ms`;
  const most = Math.max(10, ...moments.map(m => m.orders));
  $('orders').innerHTML = bars(moments, start, m => m.orders / most * 70) + killed;
  $('faults').replaceChildren(...faults.map(({ x, at, text }, i) => {
    // The probes report a fault up to a second late.
    const affected = moments.slice(Math.max(0, at - 2), Math.min(at + aftermath, faults[i + 1]?.at ?? length));
    const label = document.createElement('span');
    label.textContent = `${text}\nslowest order: ${format(Math.max(...affected.map(m => m.longest)))} ms`;
    label.style = x < length * .75 ? `left: ${x / length * 100}%` : `right: ${100 - x / length * 100}%`;
    return label;
  }));
  $('latency').innerHTML = bars(moments, start, m => m.orders && Math.max(4, Math.log10(m.longest) / latencyMax * 92)) + killed;

  while ($('members').childElementCount > members.length)
    $('members').lastElementChild.remove();
  members.forEach((member, i) => {
    const row = $('members').children[i] ?? $('members').appendChild($('member').content.firstElementChild.cloneNode(true));
    row.classList.toggle('bad', member.role in faultVerbs || member.role === 'votes' || member.problem !== '');
    row.querySelector('h2').textContent = member.name;
    row.querySelector('b').textContent = roles[member.role];
    row.querySelector('small').textContent = member.problem || `revision ${format(member.revision)}`;
    row.querySelector('svg').innerHTML = lane(moments, start, m => m.roles[member.name] ?? 'gone') + killed;
  });

  $('shippers').textContent = state.shippers.map(s => `${s.name ?? 'unowned'}: ${s.partitions.join(' ')}`).join('\n') || 'no scheduler runs';
  $('shipped').textContent = `${format(state.shipped)} shipped`;
  $('scheduling').innerHTML = lane(moments, start, m => m.shipping ? 'leads' : 'gone', m => m.shipping) + killed;

  $('load').setAttribute('aria-pressed', state.isHurried);
  $('kill').disabled = !state.canKill;
  $('freeze').disabled = !state.canKill || members.some(member => member.role === 'frozen');
  tell(state.notes[0]?.text ?? '');
  $('notes').replaceChildren(...state.notes.map(note => {
    const item = $('note').content.firstElementChild.cloneNode(true);
    item.firstChild.textContent = new Date(note.at).toLocaleTimeString('en-GB');
    item.lastChild.textContent = note.text;
    return item;
  }));
  showSettings(state.settings);
}

// Screen readers read it each time that it is set.
function tell(news) {
  if ($('news').textContent !== news)
    $('news').textContent = news;
}

function showSettings(settings) {
  if (CSS.supports('color', settings.color))
    document.documentElement.style.setProperty('--accent', settings.color);
  for (const input of $('settings').elements) {
    const value = settings[input.name[0].toLowerCase() + input.name.slice(1)];
    if (document.activeElement !== input)
      input.value = input.type === 'color' ? hex(value) : value;
  }
}

// One line for each half second.
const bars = (moments, start, height) =>
  `<path d="${moments.map((m, i) => `M${start + i + .5} 100V${(100 - height(m)).toFixed(1)}`).join('')}"/>`;

// A bar for each time in which nothing changed: a high one for a leader, a low one for others.
function lane(moments, start, role, identity = role) {
  let drawn = '';
  for (let from = 0, to; from < moments.length; from = to) {
    for (to = from + 1; to < moments.length && identity(moments[to]) === identity(moments[from]); to++);
    const name = role(moments[from]);
    const height = name === 'leads' ? 44 : 8;
    drawn += `<rect class="${name}" x="${start + from}" width="${to - from}" y="${50 - height / 2}" height="${height}"/>`;
  }
  return drawn;
}

// The moments at which a leader died or froze.
const faultsOf = moments => moments.flatMap((m, i) => Object.entries(m.roles)
  .filter(([name, role]) => role in faultVerbs && moments[i - 1]?.roles[name] === 'leads')
  .map(([name, role]) => ({ at: i, text: `${name} ${faultVerbs[role]}` })));

// A colour's name as #rrggbb, which is all that the browser's colour field takes.
function hex(color) {
  const context = hex.context ??= document.createElement('canvas').getContext('2d');
  context.fillStyle = color;
  return context.fillStyle;
}

async function send(action, method, address, value) {
  $('failure').hidden = true;
  const reason = await fetch(address, { method, headers: { 'Content-Type': 'application/json' }, body: value && JSON.stringify(value) })
    .then(response => response.ok ? null : refusals[response.status] ?? `the shop responded with status ${response.status}`)
    .catch(() => 'the shop cannot be reached');
  if (reason) {
    $('failure').textContent = `Could not ${action}: ${reason}.`;
    $('failure').hidden = false;
  }
}

$('load').onclick = () => send('change the load', $('load').ariaPressed === 'true' ? 'DELETE' : 'PUT', 'load');
$('kill').onclick = () => send('kill the leader', 'DELETE', 'leader');
$('freeze').onclick = () => send('freeze the leader', 'PUT', 'leader/frozen');
$('settings').onsubmit = e => e.preventDefault();
$('settings').onchange = e => e.target.reportValidity() && send('save the setting', 'PUT', `settings/${e.target.name}`, e.target.value);

const live = new EventSource('live');
live.onmessage = message => show(JSON.parse(message.data));
live.onopen = () => $('offline').hidden = true;
live.onerror = () => $('offline').hidden = false;

for (const [name, href] of Object.entries(await (await fetch('links')).json())) {
  if (href)
    Object.assign($(name), { href, hidden: false });
}
